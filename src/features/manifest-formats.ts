/**
 * The third-party file formats that features can convert to manifests. The dashboard loads this
 * list too.
 */
import type { ForeignFormat } from '../cli/manifest/foreign-format.ts';
import type { ProjectFormat } from '../cli/manifest/project-format.ts';
import { composeFormat } from './compose/cli/compose-format.ts';
import { constellationsFormat } from './micro-clouds/cli/constellations-format.ts';

export const FEATURE_FORMATS: readonly ForeignFormat[] = [constellationsFormat];

export const PROJECT_FORMAT: ProjectFormat = composeFormat;
