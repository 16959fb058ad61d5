/** Applies and deletes users. Their services belong to a namespace, so they keep running. */

import { bindingsIn } from '../../orchestrator/access/access-state.ts';
import { refuseLastAdministrator } from '../../orchestrator/access/administrators.ts';
import { addRevocation } from '../../orchestrator/access/revocations.ts';
import { bindingRecords, userRecords } from '../access-records.ts';
import type { ResourceRules } from '../kind.ts';
import type { UserSpec } from './schema.ts';

export const userRules: ResourceRules<UserSpec> = {
  apply: userRecords.apply,

  delete(state, name, atMs, changes) {
    const refusal = refuseLastAdministrator(state, { user: name }, atMs);
    if (refusal) return refusal;
    // Delete the user's tokens and remove the user from all role bindings, so that a user created
    // later with the same name inherits nothing.
    for (const { id, user } of state.tokens.values()) {
      if (user !== name) continue;
      state.tokens.delete(id);
      addRevocation(state, id);
    }
    for (const binding of bindingsIn(state)) {
      if (!binding.spec.users.includes(name)) continue;
      const spec = { ...binding.spec, users: binding.spec.users.filter((user) => user !== name) };
      if (spec.users.length + spec.groups.length === 0)
        bindingRecords.delete(state, binding.name, atMs, changes);
      else bindingRecords.apply(state, { ...binding, spec }, atMs, changes);
    }
    return userRecords.delete(state, name, atMs, changes);
  },
};
