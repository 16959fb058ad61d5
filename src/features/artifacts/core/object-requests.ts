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
  const present = objects.map(({ key }) => state.part(ObjectTable).get(key));
  for (const [index, { ifVersion, key }] of objects.entries()) {
    const version = present[index]?.version ?? 0;
    if (ifVersion !== undefined && ifVersion !== version)
      return refuseRequest('conflict', `object ${key} has version ${version}, not ${ifVersion}`);
  }
  const added = present.filter((object) => object === undefined).length;
  if (state.part(ObjectTable).size + added > artifactLimits.objects)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${artifactLimits.objects} objects`,
    );
  const name = objects.length === 1 ? (objects[0]?.key ?? '') : `${objects.length} objects`;
  const changed = objects.filter(({ sha256, sharedWith }, index) => {
    const before = present[index];
    return (
      before?.sha256 !== sha256 || (sharedWith && !isEqual(sharedWith, before.sharedWith ?? []))
    );
  });
  for (const object of changed) state.part(ObjectTable).set(object, atMs);
  if (changed.length === 0) return ok({ effect: 'unchanged', name });
  return ok({ effect: added === objects.length ? 'created' : 'changed', name });
};

export const deleteObjects: RequestHandler<'deleteObjects'> = (state, { pattern }) => {
  const found = state.part(ObjectTable).matching(pattern);
  if (found.length === 0) return refuseRequest('not_found', `object ${pattern}`);
  for (const { key } of found) state.part(ObjectTable).delete(key);
  const name = found.length === 1 ? (found[0]?.key ?? '') : `${found.length} objects`;
  return ok({ effect: 'deleted', name });
};
