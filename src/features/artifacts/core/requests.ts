/** The requests that set and delete objects, whose bytes are already on a majority of voters. */

import { scopeOfObject } from '../../../core/access/scopes.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { namespaceOfKey } from '../../../core/base/namespaces.ts';
import { ok } from '../../../core/base/result.ts';
import { NO_USE } from '../../../core/capacity/quota-use.ts';
import type { ObjectValue } from '../../../core/model/object.ts';
import type { RequestDefinitions } from '../../../core/orchestrator/requests/definition.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import { checkGrowths } from '../../../core/quotas/check-growth.ts';
import { artifactLimits } from './limits.ts';
import { ObjectTable } from './object-table.ts';

export type ObjectRequest =
  /** Sets objects, all or none of them. */
  | { readonly type: 'setObjects'; readonly objects: readonly ObjectValue[] }
  | { readonly type: 'deleteObjects'; readonly pattern: string };

/** Sets all of the objects, or none of them. */
const setObjects: RequestHandler<'setObjects'> = (state, { objects }, _changes, atMs) => {
  const table = state.part(ObjectTable);
  // An expired object that awaits its deletion counts as missing. If the client has seen it all the
  // same, the entry's time comes from a clock that has been set.
  const present = objects.map(({ ifVersion, key }) =>
    ifVersion === table.get(key)?.version ? table.get(key) : table.getAt(key, atMs),
  );
  for (const [index, { ifVersion, key }] of objects.entries()) {
    const version = present[index]?.version ?? 0;
    if (ifVersion !== undefined && ifVersion !== version)
      return refuseRequest('conflict', `object ${key} has version ${version}, not ${ifVersion}`);
  }
  const added = objects.filter(({ key }) => table.get(key) === undefined).length;
  if (table.size + added > artifactLimits.objects)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${artifactLimits.objects} objects`,
    );
  const name = objects.length === 1 ? (objects[0]?.key ?? '') : `${objects.length} objects`;
  const writes = objects.flatMap((value, index) => {
    const before = present[index];
    const { sha256, sharedWith, ttl } = value;
    const isOnlySharing = sharedWith && ttl === undefined && before?.sha256 === sha256;
    if (!isOnlySharing) return table.has(value) ? [] : { value, atMs };
    if (isEqual(sharedWith, before.sharedWith ?? [])) return [];
    if (before.ttlMs === undefined) return { value, atMs };
    return { value: { ...value, ttl: before.ttlMs }, atMs: before.updatedAtMs };
  });
  for (const [index, { key }] of objects.entries()) if (!present[index]) table.delete(key);
  for (const write of writes) table.set(write.value, write.atMs);
  if (writes.length === 0) return ok({ effect: 'unchanged', name });
  return ok({ effect: present.some(Boolean) ? 'changed' : 'created', name });
};

const deleteObjects: RequestHandler<'deleteObjects'> = (state, { pattern }) => {
  const found = state.part(ObjectTable).matching(pattern);
  if (found.length === 0) return refuseRequest('not_found', `object ${pattern}`);
  for (const { key } of found) state.part(ObjectTable).delete(key);
  const name = found.length === 1 ? (found[0]?.key ?? '') : `${found.length} objects`;
  return ok({ effect: 'deleted', name });
};

export const OBJECT_REQUESTS: RequestDefinitions<ObjectRequest> = {
  setObjects: {
    since: ({ objects }) => (objects.some(({ ttl }) => ttl !== undefined) ? 2 : 1),
    isFrequent: true,
    needs: ({ objects }) => objects.map(({ key }) => ['objects.write', scopeOfObject(key)]),
    audit: ({ objects }) => ({
      subject: `object/${objects[0]?.key}`,
      details: objects.length > 1 ? { objects: objects.length } : { bytes: objects[0]?.bytes },
    }),
    quota: (state, { objects }) =>
      checkGrowths(state, namespacesOf(objects), (namespace) => ({
        ...NO_USE,
        disk: state.part(ObjectTable).growthIn(namespace, objects),
      })),
    createsIn: ({ objects }) => namespacesOf(objects),
    apply: setObjects,
  },
  deleteObjects: {
    since: 1,
    isFrequent: true,
    needs: ({ pattern }) => [['objects.write', scopeOfObject(pattern)]],
    audit: ({ pattern }) => ({ action: 'delete', subject: `object/${pattern}` }),
    quota: null,
    createsIn: null,
    apply: deleteObjects,
  },
};

function namespacesOf(objects: readonly ObjectValue[]): string[] {
  return objects.map(({ key }) => namespaceOfKey(key));
}
