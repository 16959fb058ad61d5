/**
 * `tendril up`: starts a node from its data directory and some options. Options are stored as
 * settings, so a restart needs none.
 */

import { join } from 'node:path';
import { openDataDirectory } from '../../adapters/file-store/data-directory.ts';
import { FileStore } from '../../adapters/file-store/store.ts';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import { MachineLoop } from '../../async/machine-loop.ts';
import { isServerAddress, parseUrl } from '../../core/base/urls.ts';
import { closeAll } from '../../drivers/close-all.ts';
import type { Logger } from '../../ports/logger.ts';
import { warnOfRestored } from '../../ports/spare-copies.ts';
import type { Store } from '../../ports/store.ts';
import {
  adoptNextIdentity,
  enrolWhileRefused,
} from '../../services/enrolment/node/next-identity.ts';
import { settleContainerBackend } from './container-backend.ts';
import { allowSpeed, createFootprintProbe, startsFast } from './footprint.ts';
import { restoreOwnDocuments, updateOwnSpares } from './own-documents.ts';
import { type Profile, readProfile, writeProfile } from './profile.ts';
import { type NodeComponents, type NodeParts, runNode } from './run-node.ts';
import { type ProcessControl, ProcessServices } from './up-feature.ts';
import { tokenProblem, type UpOptions, updateProfile } from './update-profile.ts';

export interface UpContext {
  /** Returns the logger for the node with this name. */
  readonly loggerOf: (node: string) => Logger;
  readonly software: string;
  /**
   * The protocol version to announce. During a trial, this is the previous program's version
   * (upgrade/trial-writes-compatible).
   */
  readonly protocol: number;
  /** Whether the launcher may still return to the previous program. */
  readonly isOnTrial: boolean;
  /** Ends the wait for an approval. `up` then rejects with the signal's reason. */
  readonly signal: AbortSignal;
  readonly control: ProcessControl;
  readonly onFailure: (error: Error) => void;
}

export interface RunningNode extends Omit<NodeParts, 'stop'> {
  readonly profile: Profile;
  readonly directory: string;
  readonly firstStart: boolean;
  close(): Promise<void>;
}

/** Starts the node. On failure, releases all resources and rejects with a CodedError. */
export async function up(options: UpOptions, context: UpContext): Promise<RunningNode> {
  const directory = await openDataDirectory(options.directory);
  try {
    await adoptNextIdentity(directory.path);
    const store = new FileStore(join(directory.path, 'documents'));
    const clock = systemClock;
    const restored = [...directory.restored, ...(await restoreOwnDocuments(store))];
    const stored = await readProfile(store);
    const updated = await enrolOrUpdate({ ...context, store, clock }, options, stored);
    if (startsFast(updated)) allowSpeed();
    const logger = context.loggerOf(updated.name);
    const own = { ...options, directory: directory.path };
    const profile = await settleContainerBackend({ store, clock, logger }, own, updated);
    for (const document of restored) warnOfRestored(logger, document);
    await updateOwnSpares(store);
    if (directory.migration !== null) {
      const { migrateDirectory } = await import('../../migrations/migrate-directory.ts');
      await migrateDirectory({ clock, logger }, { ...options, ...context, directory, profile });
    }
    const problem = tokenProblem(options, profile);
    if (problem !== null) logger.warn({ problem }, 'ignoring the token');
    const loop = new MachineLoop({ clock, logger });
    const { stop, ...parts } = await runNode(
      { store, clock, logger, loop },
      {
        profile,
        givenUrls: profile.orchestrates
          ? { parent: originOf(options.parent), replica: originOf(options.join) }
          : { parent: originOf(options.join) },
        directory: directory.path,
        machine: { directory: directory.path, uid: profile.uid },
        software: context.software,
        protocol: context.protocol,
        services: new ProcessServices({
          ...context.control,
          clock,
          logger,
          directory: directory.path,
          software: context.software,
          store,
          shell: profile.shell,
          upgradeKey: profile.upgradeKey,
        }),
        containers: profile.containers ?? 'engine',
        dockerHost: options.dockerHost,
        certificateLifetimeMs: options.certificateLifetimeMs,
        onRefusalChanged: enrolWhileRefused({ ...context, store, clock }, options, profile),
        onFailure: context.onFailure,
      },
    );
    if (stored !== null && JSON.stringify(profile) !== JSON.stringify(stored))
      await storeChanges(store, profile).catch(async (error: unknown) => {
        await stop();
        throw error;
      });
    const footprint = loop.add(createFootprintProbe(profile));
    return {
      ...parts,
      profile,
      directory: directory.path,
      firstStart: stored === null,
      close: () => closeAll([async () => footprint.remove(), stop, () => directory.release()]),
    };
  } catch (error) {
    await directory.release();
    throw error;
  }
}

async function enrolOrUpdate(
  components: UpContext & Pick<NodeComponents, 'clock' | 'store'>,
  options: UpOptions,
  stored: Profile | null,
): Promise<Profile> {
  if (stored !== null || options.enrol === undefined)
    return updateProfile(components, options, stored);
  const { enrol } = await import('../../services/enrolment/node/enrol.ts');
  return enrol(components, options.enrol, options);
}

function originOf(url: string | undefined): string | undefined {
  const origin = parseUrl(url ?? '')?.origin ?? '';
  return isServerAddress(origin) ? origin : undefined;
}

async function storeChanges(store: Store, profile: Profile): Promise<void> {
  // Re-read the parent from disk, because the replica may have stored one in the meantime by
  // becoming a voter.
  const parent = (await readProfile(store))?.parent ?? profile.parent;
  await writeProfile(store, { ...profile, parent });
  await updateOwnSpares(store);
}
