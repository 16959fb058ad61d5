import type { ErrorDefinition } from '../../../core/model/errors.ts';

export const BACKUP_ERRORS = {
  snapshot_damaged: {
    status: 422,
    message: 'The snapshot is damaged',
    hint: 'No volume was changed. List the other snapshots: tendril volume snapshots NAME.',
  },
  backup_store_full: {
    status: 507,
    message: 'The backup store is full',
    hint: 'Free up space, change siteQuota or retain in the BackupStore, or delete copies: tendril volume forget NAME ID.',
  },
  backup_allowance_used: {
    status: 429,
    message: 'The copy is too large for a default backup',
    hint: 'Set backup.schedule to copy it anyway, or raise monthlyBudget in the Site.',
  },
  backup_store_refused: {
    status: 502,
    message: 'The storage for backups refused the request',
    hint: 'Check the folder, or the bucket and its credentials: tendril describe backupstore default.',
  },
  wrong_backup_key: {
    status: 409,
    message: 'The backup key does not open this copy',
    hint: 'Restore the orchestrator that stored the copy, or use restic with the key that it had.',
  },
  no_backup_peer: {
    status: 409,
    message: 'The site has no other node to keep a copy',
    hint: 'Add a second node to the site, or remove peer from backup.copyTo.',
  },
} as const satisfies Record<string, ErrorDefinition>;
