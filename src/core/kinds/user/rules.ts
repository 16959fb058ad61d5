/** Applies and deletes users. Their services belong to a namespace, so they keep running. */

import { bindingsIn } from '../../orchestrator/access/access-state.ts';
import { applyRevocation } from '../../orchestrator/access/revoke.ts';
import type { RequestHandler } from '../../orchestrator/requests/request-handler.ts';
import { bindingRecords, userRecords } from '../access-records.ts';
import type { ResourceRules } from '../kind.ts';
import type { UserSpec } from './schema.ts';

export const userRules: ResourceRules<UserSpec> = {
  apply: userRecords.apply,
  delete: (state, name, atMs, changes) =>
    revokeUser(state, { type: 'revokeUser', name }, changes, atMs),
};

/** A user who is created later with the same name inherits no token and no role. */
export const revokeUser: RequestHandler<'revokeUser'> = (state, request, changes, atMs) => {
  const { name } = request;
  const revoked = applyRevocation(state, request, changes, atMs);
  if (!revoked.ok || !state.resource('User', name)) return revoked;
  for (const binding of bindingsIn(state)) {
    if (!binding.spec.users.includes(name)) continue;
    const spec = { ...binding.spec, users: binding.spec.users.filter((user) => user !== name) };
    if (spec.users.length + spec.groups.length === 0)
      bindingRecords.delete(state, binding.name, atMs, changes);
    else bindingRecords.apply(state, { ...binding, spec }, atMs, changes);
  }
  userRecords.delete(state, name, atMs, changes);
  return revoked;
};
