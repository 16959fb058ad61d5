/** What each kind but Service does to the state; the log names kinds as manifests do. */

import { alertRules } from '../../features/alerts/core/rules.ts';
import { artifactRules } from '../../features/artifacts/core/kind/rules.ts';
import { scalingPolicyRules } from '../../features/micro-clouds/core/kinds/scaling-policy/rules.ts';
import { topologyRules } from '../../features/micro-clouds/core/kinds/topology/rules.ts';
import { queueRules } from '../../features/tasks/core/kinds/queue/rules.ts';
import { taskRules } from '../../features/tasks/core/kinds/task/rules.ts';
import { cleanupRules } from './cleanup/rules.ts';
import { configRules } from './config/rules.ts';
import type { ResourceRules } from './kind.ts';
import { namespaceRules } from './namespace/rules.ts';
import { roleRules } from './role/rules.ts';
import { roleBindingRules } from './role-binding/rules.ts';
import { secretRules } from './secret/rules.ts';
import { userRules } from './user/rules.ts';

export const RULES: ReadonlyMap<string, ResourceRules> = new Map([
  ['Alert', alertRules as ResourceRules],
  ['Artifact', artifactRules as ResourceRules],
  ['CleanupPolicy', cleanupRules as ResourceRules],
  ['Config', configRules as ResourceRules],
  ['Namespace', namespaceRules as ResourceRules],
  ['ScalingPolicy', scalingPolicyRules as ResourceRules],
  ['Secret', secretRules as ResourceRules],
  ['Queue', queueRules as ResourceRules],
  ['Task', taskRules as ResourceRules],
  ['Topology', topologyRules as ResourceRules],
  ['User', userRules as ResourceRules],
  ['Role', roleRules as ResourceRules],
  ['RoleBinding', roleBindingRules as ResourceRules],
]);
