/** What features add to the command line. Their code loads only when a command needs it. */

import type { ApiTransport } from '../cli/api/transport.ts';
import type { CliFeature } from '../cli/feature.ts';
import type { Manifest } from '../cli/manifest/parse-manifests.ts';
import type { Preparation } from '../cli/manifest/prepare-applications.ts';
import type { Shell } from '../cli/shell.ts';
import type { UploadGuard } from '../cli/upload-guard.ts';
import { must } from '../core/base/assert.ts';
import type { BlobReference } from '../core/model/spec/artifact.ts';
import { applicationCli } from '../services/applications/cli/feature.ts';
import { authorityCli } from '../services/authority/cli/feature.ts';
import { enrolmentCli } from '../services/enrolment/cli/feature.ts';
import { siteCli } from '../services/sites/cli/feature.ts';
import { alertCli } from './alerts/cli/feature.ts';
import { artifactCli } from './artifacts/cli/feature.ts';
import { backupCli } from './backups/cli/feature.ts';
import { certificateCli } from './certificates/cli/feature.ts';
import { debugCli } from './debug/cli/feature.ts';
import { gitCli } from './git/cli/feature.ts';
import { imageCli } from './images/cli/feature.ts';
import type { TokenToInstall } from './install/cli/install-command.ts';
import { microCloudCli } from './micro-clouds/cli/feature.ts';
import { pairCli } from './pairs/cli/feature.ts';
import { planCli } from './plans/cli/feature.ts';
import { rebootCli } from './reboots/cli/feature.ts';
import { recoveryCli } from './recovery/cli/feature.ts';
import { taskCli } from './tasks/cli/feature.ts';
import { telemetryCli } from './telemetry/cli/feature.ts';

export const CLI_FEATURES: readonly CliFeature[] = [
  planCli,
  taskCli,
  artifactCli,
  imageCli,
  gitCli,
  backupCli,
  debugCli,
  rebootCli,
  pairCli,
  microCloudCli,
  siteCli,
  applicationCli,
  alertCli,
  telemetryCli,
  recoveryCli,
  authorityCli,
  certificateCli,
  enrolmentCli,
];

/** Returns the blob that a local file or folder has as an artifact. A folder keeps its modes. */
export async function hashContents(
  guard: UploadGuard,
  path: string,
  isFolder: boolean,
  project: string,
): Promise<BlobReference> {
  const { originsOfContents } = await import('./artifacts/cli/sources.ts');
  const origins = await originsOfContents(guard, path, isFolder, project);
  return must(origins.at(-1), 'a path has a blob').blob;
}

/** Tells the user how a machine can use a new token. */
export async function explainToken(
  shell: Shell,
  transport: ApiTransport,
  token: TokenToInstall,
): Promise<void> {
  const { printInstallCommand } = await import('./install/cli/install-command.ts');
  await printInstallCommand(shell, transport, token);
}

/** Builds the images and seeds the volumes of a manifest that has `localWork`. */
export async function completeProject(
  preparation: Preparation,
  manifest: Manifest,
): Promise<Manifest> {
  const { completeCompose } = await import('./compose/cli/complete-project.ts');
  return completeCompose(preparation, manifest);
}
