import type { ErrorDefinition } from '../../../core/model/errors.ts';

export const IMAGE_ERRORS = {
  image_unsigned: {
    status: 403,
    message: 'The namespace requires a signed image',
    hint: 'Sign the image in its registry: cosign sign --key KEY IMAGE.',
  },
} as const satisfies Record<string, ErrorDefinition>;
