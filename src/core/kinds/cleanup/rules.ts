/** Applies and deletes the cleanup policy, which the leader enforces (orchestrator/cleanup.ts). */
import { isEqual } from '../../base/equal.ts';
import { ok, refused } from '../../base/result.ts';
import type { ResourceRules } from '../kind.ts';
import type { CleanupSpec } from './schema.ts';

const KIND = 'CleanupPolicy';

export const cleanupRules: ResourceRules<CleanupSpec> = {
  apply(state, { labels, name, spec }, atMs, changes) {
    const present = state.resource(KIND, name);
    if (present && isEqual(present.spec, spec) && isEqual(present.labels, labels))
      return ok({ effect: 'unchanged', name });
    const createdAtMs = present?.createdAtMs ?? atMs;
    state.putResource({ kind: KIND, name, labels, spec, createdAtMs, updatedAtMs: atMs });
    changes.changedResources.add(`${KIND}/${name}`);
    changes.event(`cleanuppolicy/${name}`, present ? 'changed' : 'created');
    return ok({ effect: present ? 'changed' : 'created', name });
  },

  delete(state, name, _atMs, changes) {
    if (!state.resource(KIND, name))
      return refused({ code: 'not_found', what: `cleanuppolicy ${name}`, details: [] });
    state.removeResource(KIND, name);
    changes.changedResources.add(`${KIND}/${name}`);
    changes.event(`cleanuppolicy/${name}`, 'is gone');
    return ok({ effect: 'deleted', name });
  },
};
