import type { ErrorDefinition } from '../../../core/model/errors.ts';

export const RECOVERY_ERRORS = {
  recovery_key_wrong: {
    status: 422,
    message: 'The recovery key does not open this backup',
    hint: 'Nothing was restored. Use the key file that you gave to `tendril backup setup`.',
  },
  backup_damaged: {
    status: 422,
    message: 'The backup is damaged',
    hint: 'Nothing was restored. Copy the file again, or use an earlier backup.',
  },
  backup_forged: {
    status: 422,
    message: 'The backup was not written by your orchestrator',
    hint: 'Nothing was restored. Use an earlier backup, and find out who could write this file.',
  },
} as const satisfies Record<string, ErrorDefinition>;
