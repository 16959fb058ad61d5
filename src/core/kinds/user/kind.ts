import { describeBinding } from '../../access/describe-binding.ts';
import { accessIndexOf } from '../../orchestrator/access/access-state.ts';
import { validTokensOf } from '../../orchestrator/access/token-requests.ts';
import type { ResourceRecord } from '../../orchestrator/state/records.ts';
import type { ViewContext } from '../../orchestrator/views/views.ts';
import type { ResourceKind } from '../kind.ts';
import { userColumns } from './columns.ts';
import { type UserSpec, type UserView, userSchema, userViewSchema } from './schema.ts';

const KIND = 'User';

export const userKind: ResourceKind<UserSpec, UserView> = {
  kind: KIND,
  since: 1,
  singular: 'user',
  plural: 'users',
  short: [],
  permissions: { read: 'users.read', write: 'users.write' },
  summary: 'people and programs that use the API with their own tokens',
  schema: userSchema,
  viewSchema: userViewSchema,
  columns: userColumns,
  applyRequest: (declaration) => ({ type: 'applyResource', kind: KIND, ...declaration }),
  deleteRequest: (name) => ({ type: 'revokeUser', name }),
  views: (context) => context.state.resourcesOf(KIND).map((record) => userView(record, context)),
  view(name, context) {
    const record = context.state.resource(KIND, name);
    return record ? userView(record, context) : null;
  },
};

function userView(
  { createdAtMs, labels, name, updatedAtMs }: ResourceRecord,
  { nowMs, state }: ViewContext,
): UserView {
  const roles = accessIndexOf(state).bindingsOf({ name, level: 0 }).map(describeBinding);
  const tokens = validTokensOf(state, name, nowMs).length;
  return { name, labels, createdAtMs, updatedAtMs, roles, tokens, spec: {} };
}
