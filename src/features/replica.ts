/**
 * What features run on a replica of an orchestrator. A feature comes after the features that it
 * builds on, and its routes appear in the OpenAPI document in this order.
 */

import type { ReplicaFeature } from '../server/orchestrator/replica-feature.ts';
import { authorityOnReplica } from '../services/authority/node/replica.ts';
import { enrolmentOnReplica } from '../services/enrolment/node/replica.ts';
import { volumeMovesOnReplica } from '../services/volume-moves/node/replica.ts';
import { wavesOnReplica } from '../services/waves/node/replica.ts';
import { alertsOnReplica } from './alerts/node/replica.ts';
import { artifactsOnReplica } from './artifacts/node/replica.ts';
import { copiesOnReplica } from './backups/node/copies/replica.ts';
import { backupsOnReplica } from './backups/node/replica.ts';
import { certificatesOnReplica } from './certificates/node/replica.ts';
import { composeOnReplica } from './compose/node/replica.ts';
import { customKindsOnReplica } from './custom-kinds/node/replica.ts';
import { debugOnReplica } from './debug/node/replica.ts';
import { gitOnReplica } from './git/node/replica.ts';
import { imagesOnReplica } from './images/node/replica.ts';
import { installOnReplica } from './install/node/replica.ts';
import { microCloudsOnReplica } from './micro-clouds/node/replica.ts';
import { pairsOnReplica } from './pairs/node/replica.ts';
import { plansOnReplica } from './plans/node/replica.ts';
import { rebootsOnReplica } from './reboots/node/replica.ts';
import { recoveryOnReplica } from './recovery/node/replica.ts';
import { tasksOnReplica } from './tasks/node/replica.ts';
import { telemetryOnReplica } from './telemetry/node/replica.ts';
import { upgradesOnReplica } from './upgrades/node/replica.ts';

export const REPLICA_FEATURES: readonly ReplicaFeature[] = [
  alertsOnReplica,
  artifactsOnReplica,
  authorityOnReplica,
  certificatesOnReplica,
  copiesOnReplica,
  composeOnReplica,
  customKindsOnReplica,
  debugOnReplica,
  enrolmentOnReplica,
  gitOnReplica,
  imagesOnReplica,
  microCloudsOnReplica,
  tasksOnReplica,
  telemetryOnReplica,
  upgradesOnReplica,
  rebootsOnReplica,
  pairsOnReplica,
  plansOnReplica,
  installOnReplica,
  recoveryOnReplica,
  backupsOnReplica,
  wavesOnReplica,
  volumeMovesOnReplica,
];
