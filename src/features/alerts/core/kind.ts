import type { ResourceKind } from '../../../core/kinds/kind.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { AlertTable, isHealthAlert } from './alerts.ts';
import { alertColumns } from './columns.ts';
import { writtenAlert } from './condition.ts';
import {
  type AlertSpec,
  type AlertView,
  alertSchema,
  alertViewSchema,
  type StoredAlertSpec,
} from './schema.ts';
import { sealWebhook } from './webhook.ts';

const KIND = 'Alert';

export const alertKind: ResourceKind<AlertSpec, AlertView, StoredAlertSpec> = {
  kind: KIND,
  since: 1,
  singular: 'alert',
  plural: 'alerts',
  short: [],
  permissions: { read: 'system.read', write: 'nodes.write' },
  summary: 'a webhook for the default alerts, or a condition on the usage of nodes',
  schema: alertSchema,
  viewSchema: alertViewSchema,
  columns: alertColumns,
  seal: ({ labels, name, spec: { allowLocal = false, webhook, ...spec } }, cipher) => ({
    name,
    labels,
    spec:
      webhook === undefined ? spec : { ...spec, allowLocal, webhook: sealWebhook(webhook, cipher) },
  }),
  applyRequest: ({ labels, name, spec }) => ({
    type: 'applyResource',
    kind: KIND,
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  views: ({ state }) => state.resourcesOf(KIND).map((record) => alertView(record, state)),
  view(name, { state }) {
    const record = state.resource(KIND, name);
    return record ? alertView(record, state) : null;
  },
  preview({ name, spec }, { state }) {
    const present = state.resource(KIND, name)?.spec as StoredAlertSpec | undefined;
    const isNew = spec.webhook && spec.webhook.digest !== present?.webhook?.digest;
    const written = writtenAlert(spec);
    return isNew ? { ...written, webhook: `${written.webhook} (a new address)` } : written;
  },
  warning({ name, spec: { metric } }, { state }) {
    const hasSites = [...state.children.values()].some(({ record }) => record.kind === 'cluster');
    if (!hasSites || metric === 'silent' || metric === 'health') return null;
    return `alert ${name} does not watch the nodes inside sites. To watch them, apply it there with --site NAME; it then also fires here`;
  },
};

function alertView(
  { createdAtMs, labels, name, spec, updatedAtMs }: ResourceRecord,
  state: OrchestratorState,
): AlertView {
  const { firing = [], undelivered = [] } = state.part(AlertTable).records.get(name) ?? {};
  return {
    name,
    labels,
    createdAtMs,
    updatedAtMs,
    firing: isHealthAlert(state, name) ? firingTypes(state) : [...firing],
    undelivered: undelivered.length,
    spec: writtenAlert(spec as StoredAlertSpec), // sealed when it was applied
  };
}

/** Names no subjects, because the users who may read an Alert may not see every service. */
function firingTypes(state: OrchestratorState): AlertView['firing'] {
  const types = new Map<string, number>();
  for (const { sinceMs, type } of state.part(AlertTable).problems.values())
    types.set(type, Math.min(sinceMs, types.get(type) ?? sinceMs));
  return [...types].map(([name, sinceMs]) => ({ name, sinceMs, value: null }));
}
