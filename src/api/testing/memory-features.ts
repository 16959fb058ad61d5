/** The features of the API, over a MemoryBackend and a blob store in memory. */

import { systemClock } from '../../adapters/system-clock/clock.ts';
import { CodedError } from '../../core/model/errors.ts';
import { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { sha256 } from '../../drivers/sha256.ts';
import { createAlertApi } from '../../features/alerts/api/index.ts';
import type { Problem } from '../../features/alerts/core/problems.ts';
import type { BlobService } from '../../features/artifacts/api/components.ts';
import { createArtifactApi } from '../../features/artifacts/api/index.ts';
import { BlobCache } from '../../features/artifacts/node/blob-cache.ts';
import { createCopyApi } from '../../features/backups/api/copies/routes.ts';
import { createBackupApi } from '../../features/backups/api/index.ts';
import { createCertificateApi } from '../../features/certificates/api/index.ts';
import { createDebugApi } from '../../features/debug/api/index.ts';
import { createGitApi } from '../../features/git/api/index.ts';
import { createImageApi, type ImageBackend } from '../../features/images/api/routes.ts';
import { createInstallApi } from '../../features/install/api/index.ts';
import { createMicroCloudApi } from '../../features/micro-clouds/api/index.ts';
import { createPairApi } from '../../features/pairs/api/routes.ts';
import { createPlanApi } from '../../features/plans/api/index.ts';
import { createRebootApi } from '../../features/reboots/api/index.ts';
import { createRecoveryApi } from '../../features/recovery/api/index.ts';
import { createTaskApi } from '../../features/tasks/api/index.ts';
import {
  createTelemetryApi,
  type TelemetryApiComponents,
} from '../../features/telemetry/api/index.ts';
import { createUpgradeApi } from '../../features/upgrades/api/index.ts';
import type { UpgradeRouter } from '../../features/upgrades/api/routes.ts';
import type { Clock } from '../../ports/clock.ts';
import { createAuthorityApi } from '../../services/authority/api/routes.ts';
import { createEnrolmentApi } from '../../services/enrolment/api/routes.ts';
import { createMoveApi } from '../../services/volume-moves/api/routes.ts';
import { createRolloutApi } from '../../services/waves/api/routes.ts';
import { MemoryBlobStore } from '../../sim/memory/blob-store.ts';
import type { ApiFeature } from '../feature.ts';
import type { MemoryBackend } from './memory-backend.ts';

export interface FeatureOptions {
  readonly clock?: Clock;
  readonly blobs?: BlobService;
  readonly problems?: readonly Problem[];
  /** Called once for each orchestrator. */
  readonly telemetry?: () => Partial<TelemetryApiComponents>;
  readonly upgrades?: Partial<UpgradeRouter>;
}

const NO_IMAGES: ImageBackend = {
  pinManifest: async (resource) => resource,
  list: async () => [],
  listFiles: async () => new Map(),
  assemble: fail,
  resolve: fail,
  download: fail,
  downloadFor: fail,
};

export function memoryFeatures(backend: MemoryBackend, options: FeatureOptions = {}): ApiFeature[] {
  const { blobs = memoryBlobs(), clock = systemClock } = options;
  const artifacts = createArtifactApi({ blobs, clock, objects: () => backend.objects });
  return [
    createAlertApi(() => options.problems ?? []),
    artifacts,
    createAuthorityApi({
      view: () => ({ generation: 1, fingerprint: '', rotatedAtMs: null, pending: [] }),
      confirm: fail,
    }),
    createCertificateApi(() => []),
    createCopyApi({ checkMember: fail, serve: fail, keyOf: () => '', forget: fail }),
    createDebugApi(fail, { name: '', read: fail }),
    createEnrolmentApi({
      enrol: fail,
      list: () => ({ items: [], overflowingTokens: [] }),
      tokenOf: () => undefined,
      self: () => ({ url: 'https://root:7443', caFingerprint: '0'.repeat(64) }),
    }),
    createGitApi({
      findSource: () => undefined,
      webhookTokenOf: fail,
      loadScheduler: fail,
      publicKey: () => '',
    }),
    createImageApi({ access: artifacts.access, blobs, load: async () => NO_IMAGES }),
    createRebootApi(fail),
    createPairApi({ register: fail, decide: async () => 'none' }, fail),
    createPlanApi(async () => ({
      plan: async ({ requests }) => ({
        results: requests.map(() => ({ ok: true, value: { name: '', effect: 'changed' } })),
        plan: { sites: [], failures: [], lastWindowClosesAtMs: null, notes: [] },
      }),
      rehearse: fail,
    })),
    createMicroCloudApi({
      formations: { formationOf: fail, found: fail, reportProblem: fail },
      pool: () => backend.pool(),
      operations: () => backend.operations(),
    }),
    createRecoveryApi({
      status: () => ({
        name: 'root',
        authority: '',
        settings: null,
        lastRun: null,
        lastStoredAtMs: null,
        protection: { isRequired: false, problem: null, copies: [], isStoreOnOwnDisk: false },
      }),
      keepForParent: async () => ({ isKept: false }),
      createBackup: fail,
      archives: { list: async () => ({ items: [], problems: [] }), read: fail },
      review: () => ({
        view: { backupAtMs: null, members: [], unknownMembers: [], differences: [], code: '' },
        acceptance: null,
      }),
      held: () => [],
    }),
    createTaskApi(backend),
    createTelemetryApi({
      spans: () => [],
      buffers: async () => [],
      checkCluster: fail,
      relay: fail,
      ...options.telemetry?.(),
    }),
    createUpgradeApi({
      send: fail,
      carryOut: fail,
      relay: fail,
      expectRestart: () => Promise.resolve(),
      allowPackage: () => undefined,
      ...options.upgrades,
    }),
    createInstallApi({ blobs: { read: fail }, packages: () => [], checkJoinToken: fail }),
    createBackupApi({
      state: () => new OrchestratorState(sha256),
      catalog: { list: async () => ({ items: [], problems: [] }), grant: fail },
      isOnline: () => false,
      callNode: fail,
    }),
    createRolloutApi({ list: () => [], find: () => undefined, view: fail }),
    createMoveApi({ list: () => [], unlock: async () => undefined }),
  ];
}

/** Serves users, but no children or replicas. */
function memoryBlobs(): BlobService {
  const store = new MemoryBlobStore(systemClock);
  const cache = new BlobCache({ clock: systemClock, store, sources: () => [], used: () => [] });
  return {
    checkChild: fail,
    readDelta: fail,
    readOwn: fail,
    obtain: fail,
    obtainFrom: fail,
    objectUsesOf: fail,
    childReads: {
      allowObject: () => false,
      allowPackage: () => undefined,
      mayRead: async () => false,
    },
    receive: (...piece) => cache.receive(...piece),
    read: (blob, from) => cache.read(blob, from),
    filesOf: (folder) => cache.filesOf(folder),
    parentObject: async () => null,
  };
}

function fail(): never {
  throw new CodedError('not_found', 'a member');
}
