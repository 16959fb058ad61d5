import type { ErrorDefinition } from '../../../core/model/errors.ts';

export const BACKUP_ERRORS = {
  snapshot_damaged: {
    status: 422,
    message: 'The snapshot is damaged',
    hint: 'No volume was changed. List the other snapshots: tendril volume snapshots NAME.',
  },
} as const satisfies Record<string, ErrorDefinition>;
