/** Backups and restores on a replica. The encryption library loads with the first backup. */

import { scheduleProblem } from '../../../adapters/cron/schedule-problem.ts';
import type { Logger } from '../../../ports/logger.ts';
import { claimLead } from '../../../server/orchestrator/claim-lead.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { artifactsOnReplica } from '../../artifacts/node/replica.ts';
import { copiesOnReplica } from '../../backups/node/copies/replica.ts';
import { createRecoveryApi } from '../api/index.ts';
import { heldMembersOf, RestoreReviewer } from '../core/review.ts';
import { recoveryOf } from '../core/state.ts';
import { BackupScheduler } from './backup-scheduler.ts';

export const recoveryOnReplica: ReplicaFeature = {
  create(components, settings) {
    const { clock, core, driver, events, features, identity } = components;
    const { state } = core;
    const sources = { state, blobs: features.get(artifactsOnReplica).service };
    const createBackup = async () =>
      (await import('./create-backup.ts')).createBackup(sources, settings, clock.nowMs());
    const { archives } = features.get(copiesOnReplica);
    const scheduler = new BackupScheduler({
      clock,
      state,
      claimLead: () => claimLead(components, settings.profile.leadership),
      record: (problem) => driver.submit({ type: 'recordBackupRun', problem }),
      async store(keep, signal) {
        const { storeBackup } = await import('./stored-backups.ts');
        const init = { directory: settings.directory, keep, nowMs: clock.nowMs() };
        await storeBackup(archives, await createBackup(), init, signal);
      },
    });
    return {
      start() {
        events.on('stateChanged', () => scheduler.stateChanged());
        scheduler.stateChanged();
      },
      stop: () => scheduler.stop(),
      api: createRecoveryApi({
        archives,
        createBackup: async () => logFailure(await createBackup(), components.logger),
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
          };
        },
      }),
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

/** Once a response has begun, its client only sees that the connection breaks. */
async function* logFailure(file: AsyncIterable<Uint8Array>, logger: Logger) {
  try {
    yield* file;
  } catch (error) {
    logger.warn({ problem: String(error) }, 'a backup was interrupted');
    throw error;
  }
}
