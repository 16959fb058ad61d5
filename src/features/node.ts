/**
 * What features run on a node. A feature comes after the features that it builds on. An idle worker
 * loads every file that this list imports, so each feature loads the rest on first use.
 */

import type { NodeFeature } from '../server/worker/node-feature.ts';
import { volumeMovesOnNode } from '../services/volume-moves/node/agent.ts';
import { artifactsOnNode } from './artifacts/node/agent.ts';
import { backupsOnNode } from './backups/node/agent.ts';
import { copiesOnNode } from './backups/node/copies/agent.ts';
import { debugOnNode } from './debug/node/agent.ts';
import { imagesOnNode } from './images/node/agent.ts';
import { microCloudsOnNode } from './micro-clouds/node/agent.ts';
import { pairsOnNode } from './pairs/node/agent.ts';
import { rebootsOnNode } from './reboots/node/agent.ts';
import { recoveryOnNode } from './recovery/node/keeper.ts';
import { tasksOnNode } from './tasks/node/agent.ts';
import { upgradesOnNode } from './upgrades/node/agent.ts';

export const NODE_FEATURES: readonly NodeFeature[] = [
  volumeMovesOnNode,
  artifactsOnNode,
  imagesOnNode,
  copiesOnNode,
  debugOnNode,
  microCloudsOnNode,
  tasksOnNode,
  upgradesOnNode,
  backupsOnNode,
  pairsOnNode,
  rebootsOnNode,
  recoveryOnNode,
];
