/** The resource kinds of features. A kind comes after the kinds that it can refer to. */

import type { ResourceKind } from '../core/kinds/kind.ts';
import { alertKind } from './alerts/core/kind.ts';
import { artifactKind } from './artifacts/core/kind/kind.ts';
import { backupStoreKind } from './backups/core/copies/kind.ts';
import { issuerKind } from './certificates/core/kind.ts';
import { gitSourceKind } from './git/core/kind.ts';
import { scalingPolicyKind } from './micro-clouds/core/kinds/scaling-policy/kind.ts';
import { topologyKind } from './micro-clouds/core/kinds/topology/kind.ts';
import { queueKind } from './tasks/core/kinds/queue/kind.ts';
import { taskKind } from './tasks/core/kinds/task/kind.ts';
import { exporterKind } from './telemetry/core/kind.ts';

export const FEATURE_KINDS: readonly ResourceKind[] = [
  queueKind,
  topologyKind,
  scalingPolicyKind,
  alertKind,
  artifactKind,
  taskKind,
  exporterKind,
  backupStoreKind,
  issuerKind,
  gitSourceKind,
];
