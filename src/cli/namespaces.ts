/** How the command line reads and shows the names of things that belong to namespaces. */

import { scopeOfInstance, scopeOfName, scopeOfVolume } from '../core/access/scopes.ts';
import {
  FULL_NAME_PATTERN,
  fullId,
  fullName,
  shortId,
  shortName,
} from '../core/base/namespaces.ts';
import { KINDS } from '../core/kinds/registry.ts';
import type { ApiTransport } from './api/transport.ts';
import { type KindName, LISTINGS, nameOf } from './kinds.ts';

interface NamespacedNames {
  /** `written`: the name as a user in `namespace` has written it. */
  full(written: string, namespace: string): string;
  short(full: string): string;
  namespaceOf(full: string): string;
}

/** A name of another form, such as the key of an assigned service, is complete as it is. */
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

/** The service in `db.shop/data`, or in `db.shop.1/data` of the parent. */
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

/** Returns undefined if names of this kind have no namespace. */
export function namesOfKind(kind: KindName): NamespacedNames | undefined {
  return NAMES[kind];
}

/** The name for the API. `written`: such as `web`, `svc/web` or `db.shop`. */
export function fullNameIn(
  { transport }: { readonly transport: Pick<ApiTransport, 'namespace'> },
  kind: KindName,
  written: string,
): string {
  const name = nameOf(kind, written);
  return NAMES[kind]?.full(name, transport.namespace) ?? name;
}

export function describeSharing(sharedWith: readonly string[]): string {
  return sharedWith.length === 0 ? 'is not shared' : `is shared with ${sharedWith.join(', ')}`;
}
