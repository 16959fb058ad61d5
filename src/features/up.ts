/**
 * What features add to the process of `tendril up`. Every start of the program loads the files that
 * this list imports, so each feature loads the rest on first use.
 */

import type { UpFeature } from '../server/up/up-feature.ts';
import { debugInProcess } from './debug/node/up.ts';
import { installInProcess } from './install/node/up.ts';
import { microCloudsInProcess } from './micro-clouds/node/up.ts';
import { pairsInProcess } from './pairs/node/up.ts';
import { recoveryInProcess } from './recovery/node/up.ts';
import { upgradesInProcess } from './upgrades/node/up.ts';

export const UP_FEATURES: readonly UpFeature[] = [
  debugInProcess,
  installInProcess,
  microCloudsInProcess,
  pairsInProcess,
  recoveryInProcess,
  upgradesInProcess,
];
