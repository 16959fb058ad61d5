import { isEqual } from '../../../../core/base/equal.ts';
import { namespaceOf } from '../../../../core/base/namespaces.ts';
import { NO_USE } from '../../../../core/capacity/quota-use.ts';
import { contentsRules } from '../../../../core/kinds/config/rules.ts';
import type { ResourceRules } from '../../../../core/kinds/kind.ts';
import { checkGrowth } from '../../../../core/quotas/check-growth.ts';
import { artifactLimits } from '../limits.ts';
import { bytesOf } from '../queries.ts';
import type { ArtifactSpec } from './schema.ts';

/** Unlike configs and secrets, artifacts cannot be delivered to nodes as a whole. */
type ForServices = ArtifactSpec & { readonly nodes?: undefined };

export const artifactRules: ResourceRules<ForServices> = {
  ...contentsRules<ForServices>({
    kind: 'Artifact',
    singular: 'artifact',
    max: artifactLimits.artifacts,
    hasSameContents: isEqual,
  }),
  quota: (state, artifact) =>
    checkGrowth(state, namespaceOf(artifact.name), () => {
      const current = state.resource('Artifact', artifact.name);
      return { ...NO_USE, disk: bytesOf(artifact) - (current ? bytesOf(current) : 0) };
    }),
};
