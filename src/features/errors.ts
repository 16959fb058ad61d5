/** The error codes that only one feature raises. */

import { ARTIFACT_ERRORS } from './artifacts/core/errors.ts';
import { BACKUP_ERRORS } from './backups/core/errors.ts';
import { IMAGE_ERRORS } from './images/core/errors.ts';
import { MICRO_CLOUD_ERRORS } from './micro-clouds/core/errors.ts';
import { PAIR_ERRORS } from './pairs/core/errors.ts';
import { RECOVERY_ERRORS } from './recovery/core/errors.ts';

export const FEATURE_ERRORS = {
  ...ARTIFACT_ERRORS,
  ...BACKUP_ERRORS,
  ...IMAGE_ERRORS,
  ...MICRO_CLOUD_ERRORS,
  ...PAIR_ERRORS,
  ...RECOVERY_ERRORS,
};
