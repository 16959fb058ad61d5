import { formatLabels, type KindColumn } from '../kind.ts';
import type { RoleView } from './schema.ts';

export const roleColumns: readonly KindColumn<RoleView>[] = [
  { head: 'BUILT IN', value: ({ isBuiltIn }) => (isBuiltIn ? 'yes' : 'no') },
  { head: 'BINDINGS', value: ({ usedBy }) => String(usedBy.length) },
  { head: 'PERMISSIONS', value: ({ spec }) => ({ reason: spec.permissions.join(', ') }) },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
];
