/**
 * Stores and removes users, roles and role bindings, once the rules of their kind have checked the
 * change.
 */
import { limits } from '../base/limits/limits.ts';
import type { ResourceRules } from './kind.ts';
import { KindRecords } from './records.ts';

export const userRecords = rulesOf(new KindRecords('User', limits.users));
export const roleRecords = rulesOf(new KindRecords('Role', limits.roles));
export const bindingRecords = rulesOf(new KindRecords('RoleBinding', limits.roleBindings));

function rulesOf(records: KindRecords): ResourceRules {
  return {
    apply(state, declaration, atMs, changes) {
      const answer = records.check(state, declaration);
      if (answer) return answer;
      state.access.changed();
      return records.store(state, declaration, atMs, changes);
    },

    delete(state, name, _atMs, changes) {
      const answer = records.remove(state, name, changes);
      if (answer.ok) state.access.changed();
      return answer;
    },
  };
}
