import type { ErrorDefinition } from '../../../core/model/errors.ts';

export const MICRO_CLOUD_ERRORS = {
  topology_failed: {
    status: 409,
    message: 'The topology change failed and was rolled back',
    hint: 'See its steps: tendril describe topology NAME. Remove the cause, and apply the manifest again.',
  },
} as const satisfies Record<string, ErrorDefinition>;
