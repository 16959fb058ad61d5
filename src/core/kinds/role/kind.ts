import { BUILT_IN_ROLES } from '../../access/permissions.ts';
import { permissionsOfRole } from '../../orchestrator/access/access-state.ts';
import type { ViewContext } from '../../orchestrator/views/views.ts';
import type { ResourceKind } from '../kind.ts';
import { roleColumns } from './columns.ts';
import { bindingsOfRole } from './rules.ts';
import { type RoleSpec, type RoleView, roleSchema, roleViewSchema } from './schema.ts';

const KIND = 'Role';

export const roleKind: ResourceKind<RoleSpec, RoleView> = {
  kind: KIND,
  since: 1,
  singular: 'role',
  plural: 'roles',
  short: [],
  permissions: { read: 'users.read', write: 'users.write' },
  summary: 'named lists of permissions, which role bindings give to users',
  schema: roleSchema,
  viewSchema: roleViewSchema,
  columns: roleColumns,
  applyRequest: (declaration) => ({ type: 'applyResource', kind: KIND, ...declaration }),
  deleteRequest: (name) => ({ type: 'deleteResource', kind: KIND, name }),
  views(context) {
    const own = context.state.resourcesOf(KIND).map(({ name }) => name);
    return [...Object.keys(BUILT_IN_ROLES), ...own].flatMap(
      (name) => roleView(name, context) ?? [],
    );
  },
  view: roleView,
};

function roleView(name: string, { state }: ViewContext): RoleView | null {
  const permissions = permissionsOfRole(state, name);
  if (permissions === null) return null;
  const record = state.resource(KIND, name);
  return {
    name,
    labels: record?.labels ?? {},
    createdAtMs: record?.createdAtMs ?? state.createdAtMs,
    updatedAtMs: record?.updatedAtMs ?? state.createdAtMs,
    isBuiltIn: record === undefined,
    usedBy: bindingsOfRole(state, name),
    spec: { permissions: [...permissions] },
  };
}
