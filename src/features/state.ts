/** The replicated state of features, and their responses to the queries of the kernel. */

import type { StateQueries } from '../core/orchestrator/state/queries.ts';
import type { StatePartClass } from '../core/orchestrator/state/state.ts';
import { HistoryTable } from '../releases/core/history.ts';
import { releaseQueries } from '../releases/core/queries.ts';
import { AuthorityState } from '../services/authority/core/state.ts';
import { EnrolmentTable, enrolmentQueries } from '../services/enrolment/core/state.ts';
import { InheritedLinks } from '../services/links/core/declared-links.ts';
import { MaintenanceState } from '../services/maintenance/core/schedules.ts';
import { VolumeMoveTable } from '../services/volume-moves/core/records.ts';
import { RolloutTable } from '../services/waves/core/records.ts';
import { AlertTable } from './alerts/core/alerts.ts';
import { alertQueries } from './alerts/core/queries.ts';
import { ObjectTable } from './artifacts/core/object-table.ts';
import { artifactQueries } from './artifacts/core/queries.ts';
import { CertificateTable } from './certificates/core/state.ts';
import { certificateQueries } from './certificates/core/views.ts';
import { GitStatusTable, gitQueries } from './git/core/state.ts';
import { DownloadedImages } from './images/core/downloaded-images.ts';
import { ImageTable } from './images/core/image-table.ts';
import { imageQueries } from './images/core/queries.ts';
import { InstallPackages, installQueries } from './install/core/packages.ts';
import { Formations } from './micro-clouds/core/orchestrator/formations.ts';
import { formationQueries } from './micro-clouds/core/orchestrator/queries.ts';
import { PairTable, pairQueries } from './pairs/core/witness.ts';
import { recoveryQueries } from './recovery/core/queries.ts';
import { RecoveryState } from './recovery/core/state.ts';
import { taskQueries } from './tasks/core/orchestrator/queries.ts';
import { TaskQueue } from './tasks/core/task-queue.ts';
import { InheritedExport } from './telemetry/core/exports.ts';

/** The state class of each feature, keyed by its name in snapshots. */
export const FEATURE_STATE: Readonly<Record<string, StatePartClass>> = {
  alerts: AlertTable,
  authority: AuthorityState,
  certificates: CertificateTable,
  downloadedImages: DownloadedImages,
  enrolment: EnrolmentTable,
  exports: InheritedExport,
  formations: Formations,
  git: GitStatusTable,
  histories: HistoryTable,
  images: ImageTable,
  installPackages: InstallPackages,
  links: InheritedLinks,
  maintenance: MaintenanceState,
  objects: ObjectTable,
  pairs: PairTable,
  recovery: RecoveryState,
  rollouts: RolloutTable,
  tasks: TaskQueue,
  volumeMoves: VolumeMoveTable,
};

export const FEATURE_QUERIES: readonly StateQueries[] = [
  alertQueries,
  artifactQueries,
  certificateQueries,
  enrolmentQueries,
  formationQueries,
  gitQueries,
  imageQueries,
  installQueries,
  pairQueries,
  recoveryQueries,
  releaseQueries,
  taskQueries,
];
