/**
 * Keeps the data at a path of a container when a spec starts or stops declaring a volume there. The
 * files move between that volume and `image-volumes`, so a rollback moves them back (ADR 0030).
 *
 *  - docker/move-before-start: No instance starts with an empty or partly moved folder at a path
 *    where its predecessor kept data in a declared volume or in a `VOLUME` of its image.
 */
import { existsSync } from 'node:fs';
import { chmod, chown, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { basename, join, relative } from 'node:path';
import * as z from 'zod/mini';
import { isEqual } from '../../../core/base/equal.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { toAbsolutePath } from '../../../core/model/spec/paths.ts';
import { SHARED_MARK } from '../../../core/model/spec/volume.ts';
import { hasFiles } from '../../../io/has-files.ts';
import { replaceFile, syncFolder } from '../../../io/replace-file.ts';
import type { PlacedVolume } from '../../../ports/volume-folders.ts';

/** Where each declared volume was mounted last, newest first. */
const MOUNTS = 'mounts.json';
const mountsSchema = z.array(
  z.object({ name: z.string(), path: z.string(), instance: z.string() }),
);
type VolumeMount = z.output<typeof mountsSchema>[number];

/** Exists while files move, so that the next start can undo the move after a power cut. */
const JOURNAL = 'move.json';
const journalSchema = z.object({ from: z.string(), to: z.string() });

/**
 * Moves data between the volume folders of one service. Only one mover may be active per service at
 * a time.
 */
export class VolumeMover {
  readonly #directory: string;

  /** `directory` contains the volumes of one service. No container can write to it. */
  constructor(directory: string) {
    this.#directory = directory;
  }

  /**
   * The volumes that earlier instances have declared and that still have files, newest first.
   * Shared volumes are left out, because other services may be using their files.
   */
  async listMounts(): Promise<VolumeMount[]> {
    const mounts: VolumeMount[] = [];
    for (const mount of (await this.#read(MOUNTS, mountsSchema)) ?? []) {
      const folder = join(this.#directory, mount.name);
      if (!existsSync(folder + SHARED_MARK) && (await hasFiles(folder))) mounts.push(mount);
    }
    return mounts;
  }

  /**
   * Records where the instance's declared volumes are mounted. A failed write is ignored and
   * retried at the next start, because a full disk must not prevent a start.
   */
  async recordMounts(instance: string, volumes: readonly PlacedVolume[]): Promise<void> {
    const current = volumes.map(({ path, source }) => ({
      name: basename(source),
      path: toAbsolutePath(path),
      instance,
    }));
    const earlier = (await this.listMounts()).filter(
      ({ name }) => !current.some((one) => one.name === name),
    );
    const mounts = [...current, ...earlier];
    if (isEqual(mounts, await this.#read(MOUNTS, mountsSchema))) return;
    await this.#write(MOUNTS, mounts).catch(() => undefined);
  }

  /**
   * Moves the contents of `from` into the empty folder `to`. The folder itself stays, because a
   * node recognises a volume by its inode. Rejects with a CodedError.
   */
  async move(from: string, to: string): Promise<void> {
    const journal = { from: relative(this.#directory, from), to: relative(this.#directory, to) };
    await this.#write(JOURNAL, journal);
    try {
      // Copy the owner and mode too, because programs such as Postgres refuse a data folder if they
      // differ.
      const { gid, mode, uid } = await stat(from);
      await chown(to, uid, gid);
      await chmod(to, mode & 0o7777);
      await moveEntries(from, to);
    } catch (error) {
      await this.undoPartialMove();
      const { code } = error as NodeJS.ErrnoException;
      const what = `the service's data is in ${from}, and cannot be moved to ${to} (${code})`;
      const next = 'roll back, or stop the service and move the files yourself';
      throw new CodedError('runtime_failed', `${what}; ${next}`, [], error);
    }
    await this.#endMove();
  }

  /** Returns the files of an unfinished move to their origin, where any version can find them. */
  async undoPartialMove(): Promise<void> {
    const journal = await this.#read(JOURNAL, journalSchema);
    if (!journal) return;
    const [from, to] = [join(this.#directory, journal.from), join(this.#directory, journal.to)];
    // If an operator has deleted the origin since, the remaining files stay where they are.
    if (existsSync(from) && (await hasFiles(to))) await moveEntries(to, from);
    await this.#endMove();
  }

  /**
   * Deletes the journal durably. If it reappeared after a power cut, the move would be undone
   * underneath a running instance.
   */
  async #endMove(): Promise<void> {
    await rm(join(this.#directory, JOURNAL));
    await syncFolder(this.#directory);
  }

  async #read<T>(name: string, schema: z.ZodMiniType<T>): Promise<T | undefined> {
    const path = join(this.#directory, name);
    if (!existsSync(path)) return undefined;
    return schema.safeParse(parseJson(await readFile(path, 'utf8'))).data;
  }

  #write(name: string, value: unknown): Promise<void> {
    return replaceFile(join(this.#directory, name), JSON.stringify(value));
  }
}

/**
 * Moves each entry of `from` into `to`. It uses rename(2), which does not follow any links that a
 * container has left in the folder.
 */
async function moveEntries(from: string, to: string): Promise<void> {
  const within = (folder: string, name: Buffer) => Buffer.concat([Buffer.from(`${folder}/`), name]);
  for (const name of await readdir(from, { encoding: 'buffer' }))
    if (name.toString() !== 'lost+found') await rename(within(from, name), within(to, name));
  for (const folder of [to, from]) await syncFolder(folder);
}
