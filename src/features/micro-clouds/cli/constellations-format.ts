import type { ForeignFormat } from '../../../cli/manifest/foreign-format.ts';
import {
  type ConstellationsFile,
  constellationsFileSchema,
  isConstellationsFile,
  topologyFromConstellations,
} from '../core/constellations.ts';

export const constellationsFormat: ForeignFormat<ConstellationsFile> = {
  matches: isConstellationsFile,
  schema: constellationsFileSchema,
  convert: topologyFromConstellations,
};
