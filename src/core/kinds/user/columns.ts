import { formatLabels, type KindColumn } from '../kind.ts';
import type { UserView } from './schema.ts';

export const userColumns: readonly KindColumn<UserView>[] = [
  { head: 'ROLES', value: ({ roles }) => ({ reason: roles.join('; ') }) },
  { head: 'TOKENS', value: ({ tokens }) => String(tokens) },
  { head: 'LABELS', wide: true, value: ({ labels }) => formatLabels(labels) },
  { head: 'AGE', value: ({ createdAtMs }) => ({ sinceMs: createdAtMs }) },
];
