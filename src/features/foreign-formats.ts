/** The files of other systems that features convert to manifests, in the CLI and in the API. */
import type { ForeignFormat } from '../core/model/foreign-format.ts';
import { isComposeFile } from './compose/core/compose-files.ts';
import { constellationsFormat, queueFileFormat } from './micro-clouds/core/constellations.ts';

export const FEATURE_FORMATS: readonly ForeignFormat[] = [constellationsFormat, queueFileFormat];

/** The formats that only `tendril apply` converts, because they refer to other files. */
export const CLI_ONLY_FORMATS = [
  { name: 'Compose', matches: (document: unknown) => isComposeFile('', document) },
];
