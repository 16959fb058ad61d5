/**
 * The state-changing rules of every kind except Service. The log uses the same kind names as
 * manifests.
 */

import { ORCHESTRATOR_FEATURES } from '../../features/orchestrator.ts';
import { valueSetRules } from '../../services/values/core/rules.ts';
import { cleanupRules } from './cleanup/rules.ts';
import { configRules } from './config/rules.ts';
import { definitionRules } from './custom/rules.ts';
import type { ResourceRules } from './kind.ts';
import { namespaceRules } from './namespace/rules.ts';
import { roleRules } from './role/rules.ts';
import { roleBindingRules } from './role-binding/rules.ts';
import { secretRules } from './secret/rules.ts';
import { userRules } from './user/rules.ts';

export const RULES: ReadonlyMap<string, ResourceRules> = new Map([
  ['CleanupPolicy', cleanupRules as ResourceRules],
  ['Config', configRules as ResourceRules],
  ['Kind', definitionRules as ResourceRules],
  ['Namespace', namespaceRules as ResourceRules],
  ['Secret', secretRules as ResourceRules],
  ['ValueSet', valueSetRules as ResourceRules],
  ['User', userRules as ResourceRules],
  ['Role', roleRules as ResourceRules],
  ['RoleBinding', roleBindingRules as ResourceRules],
  ...ORCHESTRATOR_FEATURES.flatMap(({ rules }) => Object.entries(rules)),
]);
