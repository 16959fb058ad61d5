/**
 * Every kind of resource, in the order in which the resources of one file are applied: a kind comes
 * before the kinds that use it.
 */

import { FEATURE_KINDS } from '../../features/kinds.ts';
import { applicationKind } from '../../services/applications/core/kind.ts';
import { siteKind } from '../../services/sites/core/kind.ts';
import { valueSetKind } from '../../services/values/core/kind.ts';
import { KIND_NAME_PATTERN } from '../base/ids.ts';
import { withoutDefaults } from '../model/compatibility.ts';
import { cleanupKind } from './cleanup/kind.ts';
import { configKind } from './config/kind.ts';
import { customKind, definitionKind } from './custom/kind.ts';
import type { Resource, ResourceKind } from './kind.ts';
import { namespaceKind } from './namespace/kind.ts';
import { roleKind } from './role/kind.ts';
import { roleBindingKind } from './role-binding/kind.ts';
import { secretKind } from './secret/kind.ts';
import { serviceKind } from './service/kind.ts';
import { userKind } from './user/kind.ts';

export const KINDS: readonly ResourceKind[] = [
  definitionKind,
  namespaceKind,
  cleanupKind,
  userKind,
  roleKind,
  roleBindingKind,
  configKind,
  secretKind,
  valueSetKind,
  // A site that is declared last gets its secrets and values at once, and never the defaults.
  siteKind,
  ...FEATURE_KINDS,
  applicationKind,
  serviceKind,
];

/** Whether only a custom kind can have this name. The state knows if it is registered. */
export function isCustomKind(name: string): boolean {
  return KIND_NAME_PATTERN.test(name) && !KINDS.some(({ kind }) => kind === name);
}

/** Looks up a kind by the name that manifests use. A custom kind need not be registered. */
export function kindNamed(name: string): ResourceKind | undefined {
  return isCustomKind(name) ? customKind(name) : KINDS.find(({ kind }) => kind === name);
}

/** Looks up a kind by the name that commands, events and watches use. */
export function kindWithSingular(singular: string): ResourceKind | undefined {
  return isCustomKind(singular)
    ? customKind(singular)
    : KINDS.find((kind) => kind.singular === singular);
}

/** The built-in kinds, then the custom kinds among `names`: the order in which they are applied. */
export function kindsWith(names: Iterable<string>): readonly ResourceKind[] {
  return [...KINDS, ...[...new Set(names)].filter(isCustomKind).map(customKind)];
}

/**
 * Encodes a resource for an API request. Defaults are omitted, because the orchestrator may be
 * older than the command line, and rejects fields that it does not know.
 */
export function encodeResource(resource: Resource): unknown {
  const kind = kindNamed(resource.kind);
  return kind ? withoutDefaults(kind.schema, resource) : resource;
}
