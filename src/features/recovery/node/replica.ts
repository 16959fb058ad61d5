/** Backups and restores on a replica. The encryption library loads with the first backup. */

import { certificateFingerprint } from '../../../adapters/tls/fingerprint.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { artifactsOnReplica } from '../../artifacts/node/replica.ts';
import { createRecoveryApi } from '../api/index.ts';
import { heldMembersOf, RestoreReviewer } from '../core/review.ts';
import { recoveryOf } from '../core/state.ts';

export const recoveryOnReplica: ReplicaFeature = {
  create(components, settings) {
    const { clock, core, features, identity } = components;
    const { state } = core;
    const sources = { state, blobs: features.get(artifactsOnReplica).service };
    const createBackup = async () =>
      (await import('./create-backup.ts')).createBackup(sources, settings, clock.nowMs());
    return {
      api: createRecoveryApi({
        createBackup,
        review: (names) => core.local(RestoreReviewer).review(names),
        held: () => heldMembersOf(state).map(({ record }) => record.name),
        status() {
          const { lastRun = null, lastStoredAtMs = null, settings: own } = recoveryOf(state);
          return {
            name: state.name,
            authority: certificateFingerprint(identity.caPem),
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
        return null;
      },
    };
  },
};
