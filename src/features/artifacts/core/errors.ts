import type { ErrorDefinition } from '../../../core/model/errors.ts';

export const ARTIFACT_ERRORS = {
  artifact_missing: {
    status: 409,
    message: 'The orchestrator does not have the contents of the artifact',
    hint: 'Upload them: tendril artifact put NAME PATH.',
  },
  object_not_allowed: {
    status: 403,
    message: 'The program may not use this object',
    hint: 'List the object under objects in the spec of the service or task. Add write: true if the program modifies it.',
  },
} as const satisfies Record<string, ErrorDefinition>;
