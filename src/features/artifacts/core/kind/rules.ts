import { isEqual } from '../../../../core/base/equal.ts';
import { limits } from '../../../../core/base/limits/limits.ts';
import { contentsRules } from '../../../../core/kinds/config/rules.ts';
import type { ArtifactSpec } from './schema.ts';

/** Whole nodes have configs and secrets, but no artifacts. */
type ForServices = ArtifactSpec & { readonly nodes?: undefined };

export const artifactRules = contentsRules<ForServices>({
  kind: 'Artifact',
  singular: 'artifact',
  max: limits.artifacts,
  hasSameContents: isEqual,
});
