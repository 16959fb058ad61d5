/** Git sources on a replica. The code that syncs them is loaded for the first source. */
import { rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { CodedError } from '../../../core/model/errors.ts';
import { claimLead } from '../../../server/orchestrator/claim-lead.ts';
import type {
  ReplicaFeature,
  ReplicaFeatureComponents,
} from '../../../server/orchestrator/replica-feature.ts';
import type { NodeSettings } from '../../../server/up/run-node.ts';
import { createGitApi } from '../api/index.ts';
import { GIT_SOURCE_KIND } from '../core/schema.ts';
import { findSource } from '../core/state.ts';
import { openSecret } from './open-secret.ts';

export const gitOnReplica: ReplicaFeature = {
  create(components, settings) {
    const { core, events, identity } = components;
    let scheduler: ReturnType<typeof createScheduler> | undefined;
    const load = () => {
      scheduler ??= createScheduler(components, settings);
      return scheduler;
    };
    const follow = () => {
      if (core.state.countResources(GIT_SOURCE_KIND) > 0) void load().then((one) => one.wake());
    };
    return {
      start() {
        events.on('stateChanged', follow);
        follow();
      },
      async stop() {
        events.off('stateChanged', follow);
        await (await scheduler)?.stop();
      },
      api: createGitApi({
        findSource: (name) => findSource(core.state, name),
        webhookTokenOf: ({ spec }) => openSecret(components, spec.webhookSecret)?.webhookToken,
        loadScheduler: load,
        publicKey() {
          if (identity.cipher) return identity.cipher.publicKey;
          throw new CodedError('unavailable', 'this replica does not have the key for secrets');
        },
      }),
    };
  },
};

async function createScheduler(components: ReplicaFeatureComponents, settings: NodeSettings) {
  const { clock, core, driver, logger } = components;
  const { SourceSync } = await import('./source-sync.ts');
  const { SyncScheduler } = await import('./sync-scheduler.ts');
  const directory = resolve(settings.directory, 'git');
  await rm(directory, { recursive: true, force: true }).catch((error: unknown) =>
    logger.warn({ problem: String(error) }, 'could not remove the files of an interrupted sync'),
  );
  return new SyncScheduler({
    clock,
    state: core.state,
    claimLead: () => claimLead(components, settings.profile.leadership),
    sync: (order) => new SourceSync(components, order, directory).run(),
    record: (request) => driver.submit(request),
  });
}
