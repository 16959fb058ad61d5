/** The files of other systems that features convert to manifests, in the CLI and in the API. */
import type { ForeignFormat } from '../core/model/foreign-format.ts';
import { constellationsFormat, queueFileFormat } from './micro-clouds/core/constellations.ts';

export const FEATURE_FORMATS: readonly ForeignFormat[] = [constellationsFormat, queueFileFormat];
