/**
 * Lets one replica continue alone, from its own disk, when a majority of the voters is lost for
 * good. Only an operator can know that, so it never happens automatically. Entries that only the
 * others had are lost. The log records the recovery, so that users can see it (ADR 0010).
 *
 * All entries on this disk count as committed. Some may have had no quorum, but this replica cannot
 * tell which.
 *
 * A single replica that starts from a backup has lost entries too, and gets the same record.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { onceForEachCopy } from '../../adapters/file-store/copy-detection.ts';
import { openDataDirectory } from '../../adapters/file-store/data-directory.ts';
import { FileStore } from '../../adapters/file-store/store.ts';
import { LevelRaftStorage } from '../../adapters/level/raft-storage.ts';
import { CodedError } from '../../core/model/errors.ts';
import { encodeCommand } from '../../core/orchestrator/state/commands.ts';
import type { RestoredReplica } from '../../core/raft/contract.ts';
import { decodeMembership, encodeMembership, type Membership } from '../../core/raft/membership.ts';
import { groupOf } from '../up/listen.ts';
import { type Profile, readProfile, writeProfile } from '../up/profile.ts';
import { logFolderOf } from './log.ts';
import { readCaKey, readReplicaKey } from './replica-identity.ts';

export interface RecoveryPlan {
  readonly name: string;
  /** The names of the members, according to this disk. */
  readonly group: readonly string[];
  readonly lastIndex: number;
  /** Whether this replica is the only one, in which case there is nothing to recover. */
  readonly isAlone: boolean;
}

/**
 * Returns the recovery plan, and executes it only if `confirmed` matches the replica's name. Throws
 * a CodedError.
 */
export async function recover(
  directory: string,
  init: { readonly confirmed: string | null; readonly nowMs: number },
): Promise<RecoveryPlan> {
  const dataDirectory = await openDataDirectory(directory);
  try {
    const store = new FileStore(join(dataDirectory.path, 'documents'));
    const profile = await readProfile(store);
    if (!profile?.orchestrates)
      throw new CodedError(
        'data_dir_foreign',
        `${directory} does not belong to an orchestrator replica`,
      );
    if (profile.log)
      throw new CodedError(
        'conflict',
        `the log of ${profile.name} is in etcd: recover etcd instead (docs/how-to/replicas.md)`,
      );
    if ((await readCaKey(store, await readReplicaKey(store))) === null)
      throw new CodedError(
        'conflict',
        `${profile.name} is not a voter and does not have the CA key: recover from a voter's data directory`,
      );
    const storage = new LevelRaftStorage(join(dataDirectory.path, 'log'));
    try {
      const restored = await storage.load();
      const membership = membershipIn(restored, profile);
      const lastIndex = lastIndexIn(restored);
      const isAlone = isOnlyMember(membership, profile);
      const plan = {
        name: profile.name,
        group: membership.map(({ name }) => name),
        lastIndex,
        isAlone,
      };
      if (isAlone || init.confirmed === null) return plan;
      if (init.confirmed !== profile.name)
        throw new CodedError(
          'invalid_request',
          `--confirm ${init.confirmed}: this data directory belongs to ${profile.name}`,
        );
      await removeOthers(storage, restored, { profile, membership, lastIndex, nowMs: init.nowMs });
      await writeProfile(store, withoutOthers(profile));
      return plan;
    } finally {
      await storage.close();
    }
  } finally {
    await dataDirectory.release();
  }
}

/**
 * Records a restore in the log if the data directory is a copy and this is the only replica (ADR
 * 0033). Call this with the data directory locked, before the log is opened.
 */
export async function recoverIfCopied(
  directory: string,
  profile: Profile,
  nowMs: number,
): Promise<void> {
  if (profile.log) return; // the log is in etcd
  await onceForEachCopy(join(directory, 'documents'), async () => {
    const storage = new LevelRaftStorage(logFolderOf(directory));
    try {
      const restored = await storage.load();
      const membership = membershipIn(restored, profile);
      const lastIndex = lastIndexIn(restored);
      if (lastIndex > 0 && isOnlyMember(membership, profile))
        await removeOthers(storage, restored, { profile, membership, lastIndex, nowMs });
    } finally {
      await storage.close();
    }
  });
}

export function lastIndexIn({ entries, snapshot }: RestoredReplica): number {
  return entries.at(-1)?.index ?? snapshot?.index ?? 0;
}

function isOnlyMember(membership: Membership, { uid }: Profile): boolean {
  return membership.length === 1 && membership[0]?.id === uid;
}

export function membershipIn({ snapshot, entries }: RestoredReplica, profile: Profile): Membership {
  const entry = entries.findLast(({ kind }) => kind === 'membership');
  if (entry) return decodeMembership(entry.data);
  return snapshot?.membership ?? groupOf(profile);
}

/** Appends a membership that contains only this replica, followed by the recovery record. */
async function removeOthers(
  storage: LevelRaftStorage,
  { hard }: RestoredReplica,
  context: {
    readonly profile: Profile;
    readonly membership: Membership;
    readonly lastIndex: number;
    readonly nowMs: number;
  },
): Promise<void> {
  const { uid: id, name } = context.profile;
  const own =
    context.membership.find((replica) => replica.id === id) ??
    groupOf(context.profile).find((replica) => replica.id === id);
  if (!own) throw new CodedError('data_dir_corrupt', 'this replica is not listed in the log');
  const term = hard.term + 1;
  const command = {
    ...({ type: 'recovered', id, name } as const),
    epoch: randomBytes(12).toString('hex'),
    former: context.membership.map((replica) => replica.name),
  };
  const data = new TextEncoder().encode(encodeCommand({ atMs: context.nowMs, command }));
  await storage.persist({ ...hard, term, votedFor: id }, [
    {
      index: context.lastIndex + 1,
      term,
      kind: 'membership',
      data: encodeMembership([{ ...own, role: 'voter' }]),
    },
    { index: context.lastIndex + 2, term, kind: 'data', data },
  ]);
}

export function withoutOthers(profile: Profile): Profile {
  const { group } = profile;
  return group
    ? {
        ...profile,
        group: { ...group, replicas: group.replicas.filter(({ id }) => id === profile.uid) },
      }
    : profile;
}
