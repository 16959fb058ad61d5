import type { ResourceKind } from '../../../core/kinds/kind.ts';
import type { ResourceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { AlertTable } from './alerts.ts';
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
  summary: 'notifications for nodes that are overloaded, out of disk space or offline',
  schema: alertSchema,
  viewSchema: alertViewSchema,
  columns: alertColumns,
  seal: ({ labels, name, spec: { webhook, ...spec } }, cipher) => ({
    name,
    labels,
    spec: webhook === undefined ? spec : { ...spec, webhook: sealWebhook(webhook, cipher) },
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
  impact: () => [],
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
    firing: [...firing],
    undelivered: undelivered.length,
    spec: writtenAlert(spec as StoredAlertSpec), // sealed when it was applied
  };
}
