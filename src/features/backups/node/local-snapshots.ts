/**
 * The snapshots of one application on this node: `backups/APPLICATION/index.json`, and beside it a
 * folder and a password file for each repository. A new repository follows damage, or the exclusion
 * of data that was still to be copied.
 */

import { randomBytes } from 'node:crypto';
import { mkdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod/mini';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { extensible } from '../../../core/model/compatibility.ts';
import { backupOrderSchema } from '../../../core/model/messages/backup-orders.ts';
import { COPY_DESTINATIONS } from '../../../core/model/spec/volume.ts';
import { replaceFile } from '../../../io/replace-file.ts';
import { syncFileSystem } from '../../../io/sync-files.ts';
import { systemCode } from '../../../io/system-code.ts';
import { jobActionSchema, volumeJobSchema } from '../core/node-calls.ts';
import { sortNewestFirst } from '../core/policy.ts';
import { snapshotSchema, type VolumeSnapshot } from '../core/snapshot.ts';
import type { OpenedCopy } from '../ports/snapshot-copies.ts';
import { ResticRepository } from './restic.ts';

const INDEX = 'index.json';
const { id: snapshotId, repository: repositoryId } = snapshotSchema.shape;

const undoPointFields = { snapshot: snapshotId, programs: z.array(z.string()) };

const storedJobSchema = z.object({
  name: z.string(),
  action: jobActionSchema,
  view: volumeJobSchema,
});
export type StoredJob = z.output<typeof storedJobSchema>;

const indexSchema = z.object({
  /** The latest jobs, in the order of their last change. */
  jobs: z.optional(z.array(storedJobSchema)),
  /** The latest policy, and the names of the data that it covers, which outlast the instances. */
  orders: z.optional(z.array(backupOrderSchema)),
  data: z._default(z.array(z.string()), () => []),
  snapshots: z._default(z.array(snapshotSchema), () => []),
  /** Where each snapshot has been copied to, by id. */
  copies: z._default(z.record(snapshotId, z.array(z.enum(COPY_DESTINATIONS))), () => ({})),
  /** The newest copy in the store, which the node may have expired since. See `ReportedBackup`. */
  stored: z.optional(
    z.object({
      snapshot: snapshotSchema,
      depth: z.int(),
      atMs: z.int(),
      isLocal: z.optional(z.boolean()),
    }),
  ),
  /** The digest of the files' metadata before a snapshot, and when it was last found the same. */
  unchanged: z.optional(z.object({ snapshot: snapshotId, digest: z.string(), atMs: z.number() })),
  /** The failures that will not pass by themselves. */
  obstacles: z._default(
    z.partialRecord(z.enum(['snapshot', ...COPY_DESTINATIONS]), z.string()),
    () => ({}),
  ),
  /** Whether the `order` of the snapshots continues that of all copies from earlier boxes. */
  continuesOrder: z.optional(z.boolean()),
  /** The repository for new snapshots. */
  current: z.optional(repositoryId),
  /** Set while the space of deleted snapshots is being freed, so that a failure is retried. */
  isPruneDue: z.optional(z.literal(true)),
  /** When each schedule last ran, or was first seen. */
  lastRunMs: z._default(z.partialRecord(z.enum(['snapshot', 'verify']), z.number()), () => ({})),
  scheduledSinceMs: z.optional(z.number()),
  verifiedAtMs: z.optional(z.number()),
  verifyProblem: z.optional(z.string()),
  /** The snapshots of which a verification has found no intact version. */
  damaged: z._default(z.array(snapshotId), () => []),
  /** The instances of an update that has been staged but not started, and its first snapshot. */
  update: z.optional(z.object({ instances: z.array(z.string()), ...undoPointFields })),
  /** Oldest first. */
  undoPoints: z._default(z.array(z.object(undoPointFields)), () => []),
});
export type SnapshotIndex = z.output<typeof indexSchema>;

export class LocalSnapshots {
  readonly directory: string;
  readonly #saves = new SerialQueue();
  #index: SnapshotIndex;

  private constructor(directory: string, index: SnapshotIndex) {
    this.directory = directory;
    this.#index = index;
  }

  /**
   * After damage to the index, the old repositories stay on the disk, where restic can read them.
   */
  static async open(directory: string): Promise<LocalSnapshots> {
    const text = await readUnlessLost(join(directory, INDEX));
    const index = extensible(indexSchema).safeParse(parseJson(text)).data ?? indexSchema.parse({});
    return new LocalSnapshots(directory, index);
  }

  get index(): Readonly<SnapshotIndex> {
    return this.#index;
  }

  /** Newest first. */
  get all(): readonly VolumeSnapshot[] {
    return sortNewestFirst(this.#index.snapshots);
  }

  /** The change takes effect only once it is durable. */
  change(edit: (index: SnapshotIndex) => unknown): Promise<void> {
    return this.#saves.run(async () => {
      const index = structuredClone(this.#index);
      edit(index);
      await mkdir(this.directory, { recursive: true, mode: 0o700 });
      await replaceFile(join(this.directory, INDEX), JSON.stringify(index));
      this.#index = index;
    });
  }

  /** A lost password shows as a damaged repository. */
  async openRepository(id: string): Promise<ResticRepository> {
    const directory = join(this.directory, id);
    const password = await readUnlessLost(`${directory}.password`);
    return new ResticRepository(directory, password.replaceAll('\0', '') || 'lost');
  }

  /** Resolves with the id of the repository for new snapshots. */
  async ensureCurrent(signal: AbortSignal): Promise<string> {
    if (this.#index.current !== undefined) return this.#index.current;
    const created = new ResticRepository(
      join(this.directory, 'new'),
      randomBytes(32).toString('hex'),
    );
    await rm(created.directory, { recursive: true, force: true });
    await created.create(signal);
    const id = randomBytes(8).toString('hex');
    await this.#install(id, created);
    return id;
  }

  /** Continues a downloaded repository, so that a replacement box uploads only what changes. */
  async adopt(copy: OpenedCopy, directory: string): Promise<void> {
    if (this.#index.current !== undefined || this.all.length > 0) return;
    await this.#install(copy.snapshot.repository, { directory, password: copy.password }, copy);
  }

  /** New snapshots must not build on a repository with a damaged file. */
  async retire(repository: string): Promise<void> {
    if (this.#index.current === repository) await this.change((index) => delete index.current);
  }

  /** restic trusts its index, so a new snapshot would silently refer to the data that is lost. */
  async retireIfDamaged(
    signal: AbortSignal,
    depth: { readonly readsData: boolean },
  ): Promise<void> {
    const id = this.#index.current;
    if (id && !(await (await this.openRepository(id)).isIntact(signal, depth)))
      await this.retire(id);
  }

  /** Deletes snapshots, and frees the space of everything that the others do not need. */
  async remove(removed: readonly VolumeSnapshot[], signal: AbortSignal): Promise<void> {
    const { current, isPruneDue } = this.#index;
    const repositories = new Set(removed.map(({ repository }) => repository));
    if (isPruneDue && current) repositories.add(current);
    await this.change((index) => {
      dropSnapshots(
        index,
        removed.map(({ id }) => id),
      );
      index.isPruneDue = true;
    });
    for (const id of repositories) {
      const kept = this.all.flatMap((one) => (one.repository === id ? one.id : []));
      const repository = await this.openRepository(id);
      if (kept.length === 0) {
        await this.retire(id);
        for (const end of ['', '.password'])
          await rm(repository.directory + end, { recursive: true, force: true });
      } else if (id === this.#index.current) await repository.pruneTo(kept, signal);
    }
    await this.change((index) => delete index.isPruneDue);
  }

  /** Forgets snapshots. The next `remove` frees their space. */
  unlist(ids: readonly string[]): Promise<void> {
    return this.change((index) => dropSnapshots(index, ids));
  }

  async #install(
    id: string,
    { directory, password }: Pick<ResticRepository, 'directory' | 'password'>,
    copy?: OpenedCopy,
  ): Promise<void> {
    await replaceFile(join(this.directory, `${id}.password`), password);
    await rename(directory, join(this.directory, id));
    await syncFileSystem(this.directory);
    await this.change((index) => {
      index.current = id;
      if (!copy) return;
      index.snapshots.push(copy.snapshot);
      index.copies[copy.snapshot.id] = [copy.location];
    });
  }
}

function dropSnapshots(index: SnapshotIndex, ids: readonly string[]): void {
  index.snapshots = index.snapshots.filter(({ id }) => !ids.includes(id));
  index.damaged = index.damaged.filter((id) => !ids.includes(id));
  for (const id of ids) delete index.copies[id];
}

/** Empty if the file is absent or damaged. A shortage on the node says nothing about the file. */
function readUnlessLost(path: string): Promise<string> {
  return readFile(path, 'utf8').catch((error: unknown) =>
    ['EMFILE', 'ENFILE', 'ENOMEM'].includes(systemCode(error)) ? Promise.reject(error) : '',
  );
}
