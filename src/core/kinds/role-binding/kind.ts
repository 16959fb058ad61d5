import { bindingsIn } from '../../orchestrator/access/access-state.ts';
import type { ResourceRecord } from '../../orchestrator/state/records.ts';
import type { ResourceKind } from '../kind.ts';
import { roleBindingColumns } from './columns.ts';
import {
  type RoleBindingSpec,
  type RoleBindingView,
  roleBindingSchema,
  roleBindingViewSchema,
} from './schema.ts';

const KIND = 'RoleBinding';

export const roleBindingKind: ResourceKind<RoleBindingSpec, RoleBindingView> = {
  kind: KIND,
  since: 1,
  singular: 'rolebinding',
  plural: 'rolebindings',
  short: [],
  permissions: { read: 'users.read', write: 'users.write' },
  summary: 'roles of users and groups, in namespaces, at sites or everywhere',
  schema: roleBindingSchema,
  viewSchema: roleBindingViewSchema,
  columns: roleBindingColumns,
  writtenSpec: ({ clusters, ...rest }) => ({ ...rest, sites: clusters }),
  applyRequest: (declaration) => ({ type: 'applyResource', kind: KIND, ...declaration }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  views: ({ state }) => bindingsIn(state).map(roleBindingView),
  view(name, { state }) {
    const record = state.resource(KIND, name);
    return record ? roleBindingView(record) : null;
  },
};

function roleBindingView(record: ResourceRecord): RoleBindingView {
  const { createdAtMs, labels, name, spec, updatedAtMs } = record;
  // The cast is safe: the spec was parsed when it was applied.
  return { name, labels, createdAtMs, updatedAtMs, spec: spec as RoleBindingSpec };
}
