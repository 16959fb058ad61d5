import type { ErrorDefinition } from '../../../core/model/errors.ts';

export const PAIR_ERRORS = {
  cannot_pair: {
    status: 409,
    message: 'The box cannot be paired',
    hint: 'Nothing has changed. Remove each cause, and try again.',
  },
} as const satisfies Record<string, ErrorDefinition>;
