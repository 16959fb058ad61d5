import { secretNamed } from '../../../services/reconcile/core/contents.ts';
import { warnOfSource } from '../../../services/values/core/value-changes.ts';
import { namespaceOf } from '../../base/namespaces.ts';
import { progressForNodes } from '../../orchestrator/children/node-contents.ts';
import type { ResourceRecord } from '../../orchestrator/state/records.ts';
import type { ViewContext } from '../../orchestrator/views/views.ts';
import { listUsers } from '../config/rules.ts';
import type { ResourceKind } from '../kind.ts';
import { withRelativeNames } from '../references.ts';
import { secretColumns } from './columns.ts';
import {
  type SealedSecretSpec,
  type SecretSpec,
  type SecretView,
  secretSchema,
  secretViewSchema,
} from './schema.ts';
import { scopeOfSecret, sealSecret, unsealSecret } from './seal.ts';

export const secretKind: ResourceKind<SecretSpec, SecretView, SealedSecretSpec> = {
  kind: 'Secret',
  since: 1,
  singular: 'secret',
  plural: 'secrets',
  short: [],
  permissions: { read: 'secrets.read', write: 'secrets.write' },
  isNamespaced: true,
  summary: 'passwords, keys and logins, which only the instances of services can read',
  schema: secretSchema,
  viewSchema: secretViewSchema,
  columns: secretColumns,
  seal: ({ name, labels, spec }, cipher, earlier) => ({
    name,
    labels,
    spec: sealSecret(name, spec, cipher, earlier),
  }),
  unseal: unsealSecret,
  keysField: 'data',
  applyRequest: ({ name, labels, spec }) => ({
    type: 'applyResource',
    kind: 'Secret',
    name,
    labels,
    spec,
  }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: 'Secret', name }),
  views: (context) =>
    context.state.resourcesOf('Secret').map((record) => secretView(record, context)),
  view(name, context) {
    const record = context.state.resource('Secret', name);
    return record ? secretView(record, context) : null;
  },
  preview({ name, spec }, { state }) {
    const present = secretNamed(state, name);
    const data = Object.entries(spec.digests).map(([key, digest]) => [
      key,
      present?.digests[key] === digest ? null : 'a new value',
    ]);
    return { ...scopeOfSecret(spec), data: Object.fromEntries(data) };
  },
  warning: (record, { state }) =>
    warnOfSource(state, { kind: 'Secret', name: record.name, record }),
};

function secretView(record: ResourceRecord, context: ViewContext): SecretView {
  const { name, labels, spec, createdAtMs, updatedAtMs } = record;
  const progress = progressForNodes(record, context);
  // The cast is safe: the spec was sealed when it was applied.
  const secret = spec as SealedSecretSpec;
  const usedBy = listUsers(context.state, `Secret/${secret.provides ?? name}`);
  const data = Object.fromEntries(Object.keys(secret.digests).map((key) => [key, null]));
  const scope = withRelativeNames('Secret', scopeOfSecret(secret), namespaceOf(name));
  return { name, labels, createdAtMs, updatedAtMs, usedBy, progress, spec: { ...scope, data } };
}
