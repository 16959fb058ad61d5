/** How the command line reads and shows the names of things that belong to namespaces. */

import { scopeOfInstance, scopeOfName, scopeOfVolume } from '../core/access/scopes.ts';
import { splitLevel } from '../core/base/ids.ts';
import {
  DEFAULT_NAMESPACE,
  FULL_NAME_PATTERN,
  fullId,
  fullName,
  relativeName,
  shortId,
  shortName,
} from '../core/base/namespaces.ts';
import { isCustomKind, KINDS } from '../core/kinds/registry.ts';
import type { ApiTransport } from './api/transport.ts';
import { expandMember, type KindName, LISTINGS, nameOf } from './kinds.ts';

interface NamespacedNames {
  /** Returns the full name for `written`, a name as a user in `namespace` typed it. */
  full(written: string, namespace: string): string;
  short(full: string): string;
  namespaceOf(full: string): string;
}

/**
 * Converts between the short and full names of resources. Other names, such as the key of a service
 * that the parent has assigned, are left unchanged.
 */
const OF_RESOURCES: NamespacedNames = {
  full: (written, namespace) =>
    FULL_NAME_PATTERN.test(written) ? fullName(written, namespace) : written,
  short: (full) => (FULL_NAME_PATTERN.test(full) ? shortName(full) : full),
  namespaceOf: (full) => scopeOfName(full).namespace,
};

const OF_IDS: NamespacedNames = {
  full: fullId,
  short: shortId,
  namespaceOf: (id) => scopeOfInstance(id).namespace,
};

/**
 * Matches the service in a volume name such as `db.shop/data`, or `db.shop.1/data` for a volume of
 * the parent.
 */
const VOLUME_SERVICE = /^[^./]+(?:\.[a-z][^./]*)?/;
const OF_VOLUMES: NamespacedNames = {
  full: (written, namespace) =>
    written.replace(VOLUME_SERVICE, (name) => fullName(name, namespace)),
  short: (full) => full.replace(VOLUME_SERVICE, shortName),
  namespaceOf: (full) => scopeOfVolume(full).namespace,
};

const NAMES: Readonly<Record<KindName, NamespacedNames>> = {
  ...Object.fromEntries(
    KINDS.filter(({ isNamespaced }) => isNamespaced).map(({ singular }) => [
      singular,
      OF_RESOURCES,
    ]),
  ),
  ...Object.fromEntries(
    LISTINGS.filter(({ hasNamespacedIds }) => hasNamespacedIds).map(({ kind }) => [kind, OF_IDS]),
  ),
  instance: OF_IDS,
  volume: OF_VOLUMES,
};

/** Returns the name conversions for a kind, or undefined if its names have no namespace. */
export function namesOfKind(kind: KindName): NamespacedNames | undefined {
  return isCustomKind(kind) ? OF_RESOURCES : NAMES[kind];
}

/**
 * Converts a name as the user typed it, such as `web`, `svc/web`, `shop/db` or `db.shop`, to the
 * full name that the API expects.
 */
export function fullNameIn(
  { transport }: { readonly transport: Pick<ApiTransport, 'namespace'> },
  kind: KindName,
  written: string,
): string {
  const bare = nameOf(kind, written);
  const name = kind === 'service' ? nameOf(kind, expandMember(bare)) : bare;
  return namesOfKind(kind)?.full(name, transport.namespace) ?? name;
}

/** The nearest level from which an owner such as `db` has volumes, or 0 if it has none. */
export function nearestLevel(owner: string, volumes: readonly { readonly name: string }[]): number {
  const levels = volumes
    .map(({ name }) => splitLevel(name.split('/')[0] ?? ''))
    .flatMap(({ level, name }) => (name === owner ? level : []));
  return levels.length > 0 ? Math.min(...new Set(levels)) : 0;
}

/**
 * The name of a volume for a user in `namespace`. Its level appears only if `all` has volumes of a
 * nearer owner with the same name.
 */
export function shownVolume(
  volume: string,
  all: readonly { readonly name: string }[],
  namespace = DEFAULT_NAMESPACE,
): string {
  return volume.replace(/^[^/]+/, (owner) => {
    const { level, name } = splitLevel(owner);
    const isHidden = level > 0 && nearestLevel(name, [...all, { name: owner }]) < level;
    return relativeName(name, namespace) + (isHidden ? `.${level}` : '');
  });
}

export function describeSharing(sharedWith: readonly string[]): string {
  return sharedWith.length === 0 ? 'is not shared' : `is shared with ${sharedWith.join(', ')}`;
}
