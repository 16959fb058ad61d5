/** The requests of features. */

import { AUTHORITY_REQUESTS, type AuthorityRequest } from '../services/authority/core/requests.ts';
import { ENROLMENT_REQUESTS, type EnrolmentRequest } from '../services/enrolment/core/requests.ts';
import {
  VOLUME_MOVE_REQUESTS,
  type VolumeMoveRequest,
} from '../services/volume-moves/core/requests.ts';
import type { RolloutRequest } from '../services/waves/core/requests.ts';
import { ROLLOUT_REQUESTS } from '../services/waves/core/requests.ts';
import type { ObjectRequest } from './artifacts/core/requests.ts';
import { OBJECT_REQUESTS } from './artifacts/core/requests.ts';
import { BACKUP_REQUESTS, type BackupRequest } from './backups/core/requests.ts';
import { type AcmeRequest, CERTIFICATE_REQUESTS } from './certificates/core/requests.ts';
import { GIT_REQUESTS, type RecordGitSync } from './git/core/requests.ts';
import { IMAGE_REQUESTS, type ImageTableRequest } from './images/core/requests.ts';
import { INSTALL_REQUESTS, type PutInstallPackage } from './install/core/packages.ts';
import type { MicroCloudRequest } from './micro-clouds/core/orchestrator/requests.ts';
import { MICRO_CLOUD_REQUESTS } from './micro-clouds/core/orchestrator/requests.ts';
import { PAIR_REQUESTS, type PairRequest } from './pairs/core/witness.ts';
import { RECOVERY_REQUESTS, type RecoveryRequest } from './recovery/core/requests.ts';
import type { TaskRequest } from './tasks/core/orchestrator/requests.ts';
import { TASK_REQUESTS } from './tasks/core/orchestrator/requests.ts';

export type FeatureRequest =
  | BackupRequest
  | AuthorityRequest
  | AcmeRequest
  | EnrolmentRequest
  | ImageTableRequest
  | MicroCloudRequest
  | ObjectRequest
  | PairRequest
  | PutInstallPackage
  | RecordGitSync
  | RecoveryRequest
  | RolloutRequest
  | TaskRequest
  | VolumeMoveRequest;

export const FEATURE_REQUESTS = {
  ...AUTHORITY_REQUESTS,
  ...BACKUP_REQUESTS,
  ...CERTIFICATE_REQUESTS,
  ...ENROLMENT_REQUESTS,
  ...GIT_REQUESTS,
  ...IMAGE_REQUESTS,
  ...MICRO_CLOUD_REQUESTS,
  ...INSTALL_REQUESTS,
  ...OBJECT_REQUESTS,
  ...PAIR_REQUESTS,
  ...RECOVERY_REQUESTS,
  ...ROLLOUT_REQUESTS,
  ...TASK_REQUESTS,
  ...VOLUME_MOVE_REQUESTS,
};
