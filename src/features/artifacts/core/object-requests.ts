/** Applies changes to objects, whose bytes are already on a majority of the voters. */

import { isEqual } from '../../../core/base/equal.ts';
import { ok } from '../../../core/base/result.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import { artifactLimits } from './limits.ts';
import { ObjectTable } from './object-table.ts';

/** Sets all of the objects, or none of them. */
export const setObjects: RequestHandler<'setObjects'> = (state, { objects }, _changes, atMs) => {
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

export const deleteObjects: RequestHandler<'deleteObjects'> = (state, { pattern }) => {
  const found = state.part(ObjectTable).matching(pattern);
  if (found.length === 0) return refuseRequest('not_found', `object ${pattern}`);
  for (const { key } of found) state.part(ObjectTable).delete(key);
  const name = found.length === 1 ? (found[0]?.key ?? '') : `${found.length} objects`;
  return ok({ effect: 'deleted', name });
};
