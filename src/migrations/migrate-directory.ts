/**
 * Converts a data directory of format 4. Only the log of an orchestrator differs from format 5.
 * Format 2 takes the same steps, without a trial, and the `format-2-` files add to them.
 *
 *  1. The log is converted into `migration/`. A version on trial stops here, and runs on this copy.
 *  2. `format.json` gets the new format, so that the old version no longer starts.
 *  3. The copy replaces the log.
 *
 * Invariants:
 *  - conversion/trial-keeps-original: Until step 2, nothing writes to the old log. The copy is used
 *    only while the old version has added nothing to that log.
 *  - conversion/survives-power-cut: Each step is durable before the next one begins, and a start
 *    repeats the step that was interrupted.
 *  - conversion/one-replica: Only the log of a group's only voter is kept. Replicas have their
 *    snapshots at different entries, so each would arrive at another state. Any other replica
 *    starts as a learner, and only in a trial, which passes once the voter has sent its log.
 *    Format 2 has no trial, so the operator has to leave the group with one voter.
 */
import { existsSync } from 'node:fs';
import { cp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type DataDirectory,
  IMPORTED_FORMAT,
  writeFormat,
} from '../adapters/file-store/data-directory.ts';
import {
  codedFileError,
  makePrivateDirectory,
  readWhole,
  writeWhole,
} from '../adapters/file-store/files.ts';
import { FileStore } from '../adapters/file-store/store.ts';
import { LevelRaftStorage } from '../adapters/level/raft-storage.ts';
import { jsonTexts } from '../core/base/json-texts.ts';
import { limits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';
import type { OrchestratorState } from '../core/orchestrator/state/state.ts';
import { isOnlyVoter, type Replica } from '../core/raft/membership.ts';
import { piecesOf, type SnapshotMetadata } from '../core/raft/messages.ts';
import { sha256 } from '../drivers/sha256.ts';
import { syncFolder } from '../io/replace-file.ts';
import type { Clock } from '../ports/clock.ts';
import type { Logger } from '../ports/logger.ts';
import { MIGRATION_FOLDER } from '../server/replica/log.ts';
import { lastIndexIn, membershipIn, withoutOthers } from '../server/replica/recover.ts';
import { type LogContent, readLog, restoreState } from '../server/replica/restore-state.ts';
import { groupOf } from '../server/up/listen.ts';
import { type Profile, readProfile } from '../server/up/profile.ts';
import type { EtcdSource } from './etcd-log.ts';
import { installImageVolumes } from './format-2-volumes.ts';
import { convertState } from './format-4-state.ts';

/** Holds a copy that is incomplete or is being deleted. */
const DRAFT_FOLDER = `${MIGRATION_FOLDER}.new`;
/** Names the replica and the last entry of the log from which the copy was made. */
const SOURCE_FILE = 'source';
const SOURCE_BYTES = 256;

const USE_UPGRADE = 'install the previous version again, and run tendril upgrade';
const DEMOTE_OTHERS =
  'with the previous version and all replicas connected, run tendril node demote for all voters but one; upgrade that one first, and then the others; promote them again';
const SET_ONE_VOTER =
  'with the previous version and all members connected, set voters: 1 in the topology, with the rolling strategy, until they are upgraded';
const REMOVE_OTHERS =
  'with the previous version, remove all replicas but one; upgrade it; then let the others join again';

interface MigrationComponents {
  readonly clock: Clock;
  readonly logger: Logger;
}

interface MigrationInit {
  readonly directory: Pick<DataDirectory, 'format' | 'migration' | 'path'>;
  readonly profile: Profile;
  readonly isOnTrial: boolean;
  readonly dockerHost?: string | undefined;
}

/** Call this with the data directory locked, before a log is opened. Throws a CodedError. */
export async function migrateDirectory(
  components: MigrationComponents,
  { directory: { format, migration, path }, dockerHost, isOnTrial, profile }: MigrationInit,
): Promise<void> {
  // A free node keeps the log of its formed cluster in a folder with a profile of its own.
  const cluster = join(path, 'cluster');
  const inCluster = await readProfile(new FileStore(join(cluster, 'documents')));
  const home = inCluster ? cluster : path;
  const log = new LogMigration(components, home, inCluster ?? profile);
  try {
    if (migration === 'due') {
      if (format === IMPORTED_FORMAT) {
        const { prepareImport } = await import('./format-2-directory.ts');
        const prepareLog = (convert: ConvertLog) =>
          log.prepare(convert, { isOnTrial, isImport: true });
        const init = { path, home, profile, isOnTrial, dockerHost, prepareLog };
        await prepareImport(components.logger, init);
      } else await log.prepare(convertFormat4, { isOnTrial, isImport: false });
      if (isOnTrial) return;
      await writeFormat(path, { isMigrating: true });
      components.logger.debug({}, 'migration: the previous version no longer starts');
    }
    await installImageVolumes(components.logger, path);
    await log.install();
    await writeFormat(path);
    components.logger.info({}, 'converted the data directory');
  } catch (error) {
    await log.removeDraft().catch(() => undefined); // the previous version may need the space
    throw codedFileError(error);
  }
}

/** Returns null if another replica has converted the log. */
type ConvertLog = (log: LogContent) => OrchestratorState | null;

const convertFormat4: ConvertLog = ({ entries, snapshot }) =>
  convertState(JSON.parse(snapshot ?? 'null'), entries, sha256);

interface Preparation {
  readonly isOnTrial: boolean;
  /** The log has format 2. */
  readonly isImport: boolean;
}

type LogHead = Omit<SnapshotMetadata, 'bytes'>;
type OldLog = LogContent & LogHead;

class LogMigration {
  readonly #components: MigrationComponents;
  readonly #home: string;
  readonly #profile: Profile;
  readonly #copy: string;
  readonly #draft: string;

  constructor(components: MigrationComponents, home: string, profile: Profile) {
    this.#components = components;
    this.#home = home;
    this.#profile = profile;
    this.#copy = join(home, MIGRATION_FOLDER);
    this.#draft = join(home, DRAFT_FOLDER);
  }

  /** Leaves a current copy, or none if there is no log. */
  async prepare(convert: ConvertLog, { isImport, isOnTrial }: Preparation): Promise<void> {
    const { uid } = this.#profile;
    const old = await this.#readOld();
    const isFollower = old !== null && !isOnlyVoter(old.membership, uid);
    const source = `${uid} ${old?.index}\n`;
    const copied = await readWhole(join(this.#copy, SOURCE_FILE), SOURCE_BYTES);
    // A follower continues even after a failed trial, because it has acknowledged entries.
    const mayReuse = !isImport && (isFollower || !isOnTrial);
    if (mayReuse && copied && Buffer.from(copied).toString() === source) return;
    await this.#discardCopy();
    const state = old && convert(old);
    if (!old || !state) return;
    const group = this.#etcd ? [...state.replicas.values()] : old.membership;
    if (isImport) this.#requireOneVoter(group);
    else if (this.#etcd) this.#refuseGroup(group, REMOVE_OTHERS);
    else if (isFollower && !isOnTrial) this.#refuseGroup(group, USE_UPGRADE);
    await makePrivateDirectory(this.#draft);
    await writeLog(join(this.#draft, 'log'), isFollower ? headOfLearner(old, uid) : old, state);
    this.#done('wrote the converted log');
    await writeWhole(this.#draft, SOURCE_FILE, Buffer.from(source));
    await this.#move(this.#draft, this.#copy);
  }

  async install(): Promise<void> {
    const [converted, log] = [join(this.#copy, 'log'), join(this.#home, 'log')];
    const etcd = this.#etcd;
    if (existsSync(converted) && etcd) {
      const { replaceEtcdLog } = await import('./etcd-log.ts');
      await replaceEtcdLog(etcd, serialise(await restoreState(await readLog(converted))));
      this.#done('replaced the log in etcd');
    } else if (existsSync(converted)) {
      await this.#remove(log);
      await this.#move(converted, log);
    }
    await this.#discardCopy();
  }

  removeDraft(): Promise<void> {
    return this.#remove(this.#draft);
  }

  get #etcd(): EtcdSource | undefined {
    const { log: settings, name, uid: id } = this.#profile;
    const store = new FileStore(join(this.#home, 'documents'));
    return settings && { ...this.#components, store, id, name, settings };
  }

  async #readOld(): Promise<OldLog | null> {
    const [etcd, log] = [this.#etcd, join(this.#home, 'log')];
    let old: OldLog | null = null;
    if (etcd) {
      const { readEtcdLog } = await import('./etcd-log.ts');
      const own = groupOf(withoutOthers(this.#profile));
      const membership = own.map((replica) => ({ ...replica, role: 'voter' as const }));
      old = { ...(await readEtcdLog(etcd)), term: 1, membership };
    } else if (existsSync(log)) {
      await this.removeDraft();
      await cp(log, this.#draft, { recursive: true });
      this.#done('copied the log');
      const { raft, ...content } = await readLog(this.#draft);
      await this.removeDraft();
      const membership = membershipIn(raft, this.#profile);
      old = { ...content, index: lastIndexIn(raft), term: raft.hard.term, membership };
    }
    if (old?.index) return old;
    // A replica that has only just joined would receive the log of its group.
    if (this.#profile.orchestrates) this.#refuseGroup(groupOf(this.#profile), REMOVE_OTHERS);
    return null;
  }

  /** A learner with a log of its own may go first. It then waits for the voter's log. */
  #requireOneVoter(group: readonly Replica[]): void {
    const { formation, uid } = this.#profile;
    const voters = group.filter(({ role }) => role === 'voter');
    const mayFollow = !this.#etcd && group.some(({ id }) => id === uid);
    if (voters.length > 1 || !mayFollow)
      this.#refuseGroup(voters, formation ? SET_ONE_VOTER : DEMOTE_OTHERS);
  }

  #refuseGroup(
    replicas: readonly { readonly id: string; readonly name: string }[],
    remedy: string,
  ): void {
    const others = new Set(
      replicas.flatMap(({ id, name }) => (id === this.#profile.uid ? [] : name)),
    );
    if (others.size === 0) return;
    throw new CodedError(
      'data_dir_format',
      `${this.#home} has an earlier format, which this replica cannot convert, because its group also has ${[...others].join(', ')}`,
      [{ field: '', message: remedy }],
    );
  }

  /** The rename comes first, so that no start finds a part of the copy. */
  async #discardCopy(): Promise<void> {
    await this.removeDraft();
    if (!existsSync(this.#copy)) return;
    await this.#move(this.#copy, this.#draft);
    await this.removeDraft();
  }

  async #move(from: string, to: string): Promise<void> {
    await rename(from, to);
    await syncFolder(this.#home);
    this.#done(`renamed ${from} to ${to}`);
  }

  async #remove(folder: string): Promise<void> {
    if (!existsSync(folder)) return;
    await rm(folder, { recursive: true });
    this.#done(`deleted ${folder}`);
  }

  #done(step: string): void {
    this.#components.logger.debug({}, `migration: ${step}`);
  }
}

/**
 * Places a snapshot before any entry that the voter still has, so that the voter sends its own.
 * Until then, the replica has its former state, and so keeps its files and recognises its peers.
 */
function headOfLearner({ membership }: LogHead, uid: string): LogHead {
  const demote = (one: Replica): Replica => (one.id === uid ? { ...one, role: 'learner' } : one);
  return { index: 1, term: 1, membership: membership.map(demote) };
}

/** Writes a log that consists of a snapshot, the way a follower receives one. */
async function writeLog(
  folder: string,
  { index, membership, term }: LogHead,
  state: OrchestratorState,
): Promise<void> {
  const content = Buffer.from(serialise(state));
  const head = { index, term, membership, bytes: content.length };
  const storage = new LevelRaftStorage(folder);
  try {
    await storage.load();
    await storage.persist({ term, votedFor: null, commit: index }, []);
    for (let piece = 0; piece < piecesOf(head); piece += 1) {
      const start = piece * limits.snapshotPieceBytes;
      await storage.keepPiece(
        head,
        piece,
        content.subarray(start, start + limits.snapshotPieceBytes),
      );
    }
    await storage.adoptSnapshot(head);
  } finally {
    await storage.close();
  }
  await syncFolder(folder);
}

function serialise(state: OrchestratorState): string {
  return [...jsonTexts(state)].join('');
}
