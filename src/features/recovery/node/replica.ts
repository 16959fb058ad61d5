/** Backups and restores on a replica. The encryption library loads with the first backup. */

import { scheduleProblem } from '../../../adapters/cron/schedule-problem.ts';
import { sleep } from '../../../async/sleep.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { type CallNode, callNode } from '../../../io/node-client.ts';
import type { Logger } from '../../../ports/logger.ts';
import { claimLead } from '../../../server/orchestrator/claim-lead.ts';
import { dialChild } from '../../../server/orchestrator/dial-child.ts';
import type {
  ReplicaFeature,
  ReplicaFeatureComponents,
} from '../../../server/orchestrator/replica-feature.ts';
import type { NodeSettings } from '../../../server/up/run-node.ts';
import { artifactsOnReplica } from '../../artifacts/node/replica.ts';
import { copiesOnReplica } from '../../backups/node/copies/replica.ts';
import { createRecoveryApi } from '../api/index.ts';
import { recoveryLimits } from '../core/limits.ts';
import { doesRotationNeedBackup, protectionOf } from '../core/protection.ts';
import { heldMembersOf, RestoreReviewer } from '../core/review.ts';
import { recoveryOf } from '../core/state.ts';
import { BackupScheduler } from './backup-scheduler.ts';
import { createKeeper } from './keeper.ts';

/** A member reconnects after each change of its key, and is not offline for that. */
const RECONNECT_CHECKS = 25;
const RECONNECT_CHECK_MS = 200;

export const recoveryOnReplica: ReplicaFeature = {
  create(components, settings) {
    const { clock, core, events, identity, parent } = components;
    const { state } = core;
    const { archives, prepare, scheduler } = createBackups(components, settings);
    const keeper = createKeeper(
      { clock, endpoint: () => parent.endpoint(), name: () => state.name },
      settings.directory,
    );
    /** Shared with the retries of the request, which must not back up a second new CA. */
    let rotation: Promise<Result<ClientRequest, RequestRefusal>> | undefined;
    return {
      start() {
        events.on('stateChanged', () => scheduler.stateChanged());
        scheduler.stateChanged();
      },
      stop: () => scheduler.stop(),
      wrapUplink: keeper.wrapUplink,
      api: createRecoveryApi({
        archives,
        keepForParent: keeper.keep,
        async createBackup() {
          const backup = await prepare(state, recoveryLimits.imagesInStoreBytes);
          const missingImages = (await import('./create-backup.ts')).abridge(backup.missingImages);
          return { file: logFailure(await backup.open(), components.logger), missingImages };
        },
        review: (names) => core.local(RestoreReviewer).review(names),
        held: () => heldMembersOf(state).map(({ record }) => record.name),
        status() {
          const { lastRun = null, lastStoredAtMs = null, settings: own } = recoveryOf(state);
          return {
            name: state.name,
            authority: identity.firstFingerprint,
            settings: own ? { recipient: own.recipient, schedule: own.schedule } : null,
            lastRun,
            lastStoredAtMs,
            protection: protectionOf(state),
          };
        },
      }),
      async prepareRequest(request) {
        const isOrdinary = request.type === 'rotateAuthority' && request.next && !request.now;
        if (!isOrdinary || !doesRotationNeedBackup(state)) return ok(request);
        rotation ??= scheduler
          .backUpRotation(request)
          .then((problem) => {
            const what = `members would refuse every backup of ${state.name}, because ${problem}`;
            return problem === null
              ? ok(request)
              : refused({ code: 'conflict' as const, what, details: [] });
          })
          .finally(() => {
            rotation = undefined;
          });
        return rotation;
      },
      refuseRequest(request) {
        if (request.type !== 'configureBackup') return null;
        const what = 'a formed cluster has no backup, because its parent forms it again';
        if (settings.profile.formation !== undefined)
          return { code: 'conflict', what, details: [] };
        const { schedule } = request.settings;
        const fields = { cron: 'schedule', timeZone: 'time zone' };
        const problem = schedule && scheduleProblem(schedule, clock.nowMs(), fields);
        return problem ? { code: 'invalid_request', what: '', details: [problem] } : null;
      },
    };
  },
};

function createBackups(components: ReplicaFeatureComponents, settings: NodeSettings) {
  const { clock, core, driver, features, pacer } = components;
  const { state } = core;
  const blobs = features.get(artifactsOnReplica).service;
  const prepare = async (saved: OrchestratorState, maxBytes: number) => {
    const { prepareBackup } = await import('./create-backup.ts');
    const init = { createdAtMs: clock.nowMs(), maxBytes };
    return prepareBackup({ state: saved, blobs }, settings, init);
  };
  const { archives } = features.get(copiesOnReplica);
  const dial = async (child: string) => {
    for (let checks = 0; checks < RECONNECT_CHECKS; checks++) {
      if (core.hasSession(child) || core.viaOf(child) !== null) return dialChild(components, child);
      await sleep(clock, RECONNECT_CHECK_MS);
    }
    throw new CodedError('unreachable', `${child} is offline`);
  };
  const callMember: CallNode = (...call) => callNode({ clock, dial }, ...call);
  const scheduler = new BackupScheduler({
    clock,
    state,
    claimLead: () => claimLead(components, settings.profile.leadership),
    record: (run) => driver.submit(run),
    async send(order) {
      const { sendBackups } = await import('./send-backups.ts');
      const init = { directory: settings.directory, nowMs: clock.nowMs() };
      return sendBackups({ archives, callMember, pacer, prepare }, order, init);
    },
  });
  return { archives, prepare, scheduler };
}

/** Once a response has begun, its client only sees that the connection breaks. */
async function* logFailure(file: AsyncIterable<Uint8Array>, logger: Logger) {
  try {
    yield* file;
  } catch (error) {
    logger.warn({ problem: String(error) }, 'a backup was interrupted');
    throw error;
  }
}
