/** Stores and removes users, roles and role bindings, after the checks of their own rules. */
import { isEqual } from '../base/equal.ts';
import { limits } from '../base/limits.ts';
import { ok } from '../base/result.ts';
import { refuseRequest } from '../orchestrator/request-handler.ts';
import type { ResourceRules } from './kind.ts';

export const userRecords = recordsOf('User', limits.accounts);
export const roleRecords = recordsOf('Role', limits.roles);
export const bindingRecords = recordsOf('RoleBinding', limits.roleBindings);

function recordsOf(kind: string, max: number): ResourceRules {
  const singular = kind.toLowerCase();
  return {
    apply(state, { labels, name, spec }, atMs, changes) {
      const present = state.resource(kind, name);
      if (present && isEqual(present.spec, spec) && isEqual(present.labels, labels))
        return ok({ effect: 'unchanged', name });
      if (!present && state.resourcesOf(kind).length >= max)
        return refuseRequest('limit_reached', `${max} ${singular}s in one orchestrator`);
      const createdAtMs = present?.createdAtMs ?? atMs;
      const effect = present ? 'changed' : 'created';
      state.putResource({ kind, name, labels, spec, createdAtMs, updatedAtMs: atMs });
      state.access.changed();
      changes.changedResources.add(`${kind}/${name}`);
      changes.event(`${singular}/${name}`, effect);
      return ok({ effect, name });
    },

    delete(state, name, _atMs, changes) {
      if (!state.resource(kind, name)) return refuseRequest('not_found', `${singular} ${name}`);
      state.removeResource(kind, name);
      state.access.changed();
      changes.changedResources.add(`${kind}/${name}`);
      changes.event(`${singular}/${name}`, 'is gone');
      return ok({ effect: 'deleted', name });
    },
  };
}
