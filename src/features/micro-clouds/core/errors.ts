import type { ErrorDefinition } from '../../../core/model/errors.ts';

export const MICRO_CLOUD_ERRORS = {
  topology_failed: {
    status: 409,
    message: 'The topology change failed and was rolled back',
    hint: 'See its steps: tendril describe topology NAME. Correct the manifest and apply it again.',
  },
} as const satisfies Record<string, ErrorDefinition>;
