import { formatLabels, type KindColumn } from '../kind.ts';
import type { RoleBindingView } from './schema.ts';

export const roleBindingColumns: readonly KindColumn<RoleBindingView>[] = [
  { head: 'ROLE', value: ({ spec }) => spec.role },
  { head: 'USERS', value: ({ spec }) => spec.users.join(', ') },
  { head: 'GROUPS', value: ({ spec }) => spec.groups.join(', ') },
  { head: 'NAMESPACES', value: ({ spec }) => spec.namespaces.join(', ') || 'all' },
  { head: 'SITES', value: ({ spec }) => spec.clusters.join(', ') || 'all' },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', wide: true, value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
