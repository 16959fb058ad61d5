/**
 * Applies and deletes Alerts in the replicated state. The leader evaluates their conditions
 * afterwards.
 */

import { isAllowed } from '../../../core/access/principal.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { ok, refused } from '../../../core/base/result.ts';
import type { ResourceRules } from '../../../core/kinds/kind.ts';
import { AlertTable, isHealthAlert, queueProblem } from './alerts.ts';
import { alertLimits } from './limits.ts';
import { activeAlertOf } from './problems.ts';
import type { StoredAlertSpec } from './schema.ts';
import { allowsLocal } from './webhook.ts';

const KIND = 'Alert';

export const alertRules: ResourceRules<StoredAlertSpec> = {
  refuseSender(_state, sender, _name, spec) {
    if (!spec?.allowLocal || isAllowed(sender, 'system.write')) return null;
    const what = `${sender.name} lacks the permission system.write, which allowLocal needs`;
    return { code: 'forbidden', what, details: [] };
  },

  apply(state, { labels, name, spec }, atMs, changes) {
    const present = state.resource(KIND, name);
    const isSame = present && hasSameContents(present.spec as StoredAlertSpec, spec);
    if (isSame && isEqual(present.labels, labels)) return ok({ effect: 'unchanged', name });
    if (!present && state.resourcesOf(KIND).length >= alertLimits.alerts)
      return refused({
        code: 'limit_reached',
        what: `an orchestrator can have at most ${alertLimits.alerts} alerts`,
        details: [],
      });
    const wasHealth = isHealthAlert(state, name);
    const createdAtMs = present?.createdAtMs ?? atMs;
    state.putResource({ kind: KIND, name, labels, spec, createdAtMs, updatedAtMs: atMs });
    const alert = state.part(AlertTable).records.get(name) ?? {
      firing: [],
      undelivered: [],
      lastNumber: 0,
    };
    const isHealth = spec.metric === 'health';
    if (!spec.webhook || isHealth !== wasHealth) alert.undelivered = [];
    if (isHealth && !wasHealth) {
      alert.firing = [];
      for (const problem of state.part(AlertTable).problems.values())
        queueProblem(alert, activeAlertOf(problem), 'firing', atMs);
    }
    state.part(AlertTable).records.set(name, alert);
    changes.changedResources.add(`${KIND}/${name}`);
    changes.event(`alert/${name}`, present ? 'changed' : 'created');
    return ok({ effect: present ? 'changed' : 'created', name });
  },

  delete(state, name, _atMs, changes) {
    if (!state.resource(KIND, name))
      return refused({ code: 'not_found', what: `alert ${name}`, details: [] });
    state.removeResource(KIND, name);
    state.part(AlertTable).records.delete(name);
    changes.changedResources.add(`${KIND}/${name}`);
    changes.event(`alert/${name}`, 'is gone');
    return ok({ effect: 'deleted', name });
  },
};

/**
 * Whether two alert specs are equivalent. Webhooks are compared by digest, because sealing the same
 * address yields a different ciphertext each time.
 */
function hasSameContents(before: StoredAlertSpec, after: StoredAlertSpec): boolean {
  const comparable = (spec: StoredAlertSpec) => ({
    ...spec,
    allowLocal: allowsLocal(spec),
    webhook: spec.webhook?.digest,
  });
  return isEqual(comparable(before), comparable(after));
}
