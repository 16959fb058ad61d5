/** The error codes that only one feature raises. */
import { ARTIFACT_ERRORS } from './artifacts/core/errors.ts';
import { MICRO_CLOUD_ERRORS } from './micro-clouds/core/errors.ts';

export const FEATURE_ERRORS = {
  ...ARTIFACT_ERRORS,
  ...MICRO_CLOUD_ERRORS,
};
