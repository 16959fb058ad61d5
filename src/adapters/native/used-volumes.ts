/**
 * The volumes with which a node has started an instance. The list is a document of the node, so it
 * survives the loss of the disk that has the volumes.
 */
import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod/mini';
import { isEqual } from '../../core/base/equal.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { VOLUME_ID_PATTERN, type VolumeReport } from '../../core/model/messages/volume-ids.ts';
import { isWithin } from '../../core/model/spec/host-folders.ts';
import { VOLUME_PATTERN } from '../../core/model/spec/volume.ts';
import { syncFolder } from '../../io/replace-file.ts';
import { readEvenIfDamaged, type Store } from '../../ports/store.ts';
import { ioErrorCode } from '../shared/linux/io-errors.ts';

const DOCUMENT = 'volumes.json';

const locationSchema = z.object({
  realPath: z.string(),
  mountPoint: z.string(),
  mountRoot: z.string(),
  createdAtNs: z.nullable(z.string()),
  folderId: z.nullable(z.string()),
});

const idSchema = z.string().check(z.regex(VOLUME_ID_PATTERN));
const flag = z.optional(z.literal(true));

const watchedFolderSchema = z.object({
  path: z.string(),
  id: z.optional(idSchema),
  /** Where the latest instance has mounted the folder. */
  paths: z.optional(z.array(z.string())),
  filesAt: z.optional(locationSchema),
  /** An instance has used the folder, so `mounts[].create` must not create it again. */
  mustExist: flag,
  hadFiles: flag,
  /** The folder has lost its files in place since the last start. */
  isEmptied: flag,
  /** When an instance last started with the folder emptied. */
  emptiedAtMs: z.optional(z.number()),
  isCache: flag,
  /** The latest instance does not mount the folder. */
  isFormer: flag,
  /** The folder was used while the machine had another name. */
  isForeign: flag,
});
export type WatchedFolder = z.output<typeof watchedFolderSchema>;

const usedVolumeSchema = z.object({
  id: idSchema,
  /**
   * Identifies the volume's folder. It changes if the folder is recreated or is on a different file
   * system.
   */
  inode: z.string(),
  /** Where the volume's folder was when an instance last started with it. */
  location: z.optional(locationSchema),
  /** The paths at which each service has last mounted the volume. */
  paths: z.optional(z.record(z.string(), z.array(z.string()))),
  /** `files`: it has had files. `varying`: a program has also been seen to empty it. */
  content: z.optional(z.enum(['files', 'varying'])),
  isCache: flag,
  /**
   * The host folders, newest first. They have no folder in the data directory, so `inode` is empty.
   */
  folders: z.optional(z.array(z.string())),
  watched: z.optional(z.array(watchedFolderSchema)),
});
export type UsedVolume = z.output<typeof usedVolumeSchema>;
const documentSchema = z.record(z.string().check(z.regex(VOLUME_PATTERN)), usedVolumeSchema);

export function createVolumeId(): string {
  return randomBytes(8).toString('hex');
}

/** The field `paths` of a report. */
export function reportPaths(all: readonly string[] = []): Pick<VolumeReport, 'paths'> {
  const paths = [...new Set(all)].filter(({ length }) => length <= limits.dataPathLength);
  return paths.length > 0 ? { paths: paths.slice(0, limits.dataPaths) } : {};
}

/**
 * Moves the volumes of a machine that gets another name to `volumes/.former-ID`. Host folders
 * cannot be moved, so the next list, in `nextStore`, makes their services wait for a person.
 */
export async function setVolumesAside(
  directory: string,
  { id: joinId, nextStore, store }: { id: string; nextStore: Store; store: Store },
): Promise<void> {
  const next = new UsedVolumes(nextStore);
  for (const [volume, { folders, id }] of await new UsedVolumes(store).read()) {
    const watched = folders?.map((path) => ({ path, isForeign: true as const }));
    if (watched) await next.set(volume, { id, inode: '', folders, watched });
  }
  const volumes = join(directory, 'volumes');
  if (!existsSync(volumes)) return;
  const aside = join(volumes, `.former-${joinId}`);
  await mkdir(aside, { recursive: true, mode: 0o700 });
  for (const name of await readdir(volumes))
    if (name !== 'lost+found' && !name.startsWith('.former-'))
      await rename(join(volumes, name), join(aside, name));
  for (const folder of [aside, volumes]) await syncFolder(folder);
}

/**
 * Returns a folder's identity, or null if the path is not a folder. It combines the inode number
 * with the creation time, because file systems reuse inode numbers.
 */
export async function inodeOf(path: string): Promise<string | null> {
  try {
    const found = await stat(path, { bigint: true });
    return found.isDirectory() ? `${found.ino}-${found.birthtimeNs}` : null;
  } catch (error) {
    if (ioErrorCode(error) !== 'ENOENT') throw error;
    return null;
  }
}

/**
 * Makes the folders in a whole copy of a data directory count as the data of their volumes, if the
 * originals did. The copy, whose list is in `store`, is about to be used at `directory`.
 */
export async function acceptCopiedVolumes(
  store: Store,
  { directory, source, target }: Readonly<Record<'directory' | 'source' | 'target', string>>,
): Promise<void> {
  const list = new UsedVolumes(store);
  const isIntact = async ({ filesAt, path }: WatchedFolder) =>
    isWithin(path, directory) &&
    filesAt?.folderId === (await inodeOf(source + path.slice(directory.length)));
  for (const [volume, used] of await list.read()) {
    const [original, copy] = await Promise.all(
      [source, target].map((folder) => inodeOf(join(folder, 'volumes', volume))),
    );
    const moved = copy && original === used.inode && { inode: copy, location: undefined };
    const watched = used.watched?.map(async (folder) =>
      (await isIntact(folder)) ? { ...folder, filesAt: undefined } : folder,
    );
    await list.set(volume, { ...used, ...moved, watched: watched && (await Promise.all(watched)) });
  }
}

export class UsedVolumes {
  readonly #store: Store;
  #volumes: Map<string, UsedVolume> | null = null;
  #isSaved = true;

  constructor(store: Store) {
    this.#store = store;
  }

  /**
   * Returns the used volumes by name, such as `db/data`. A damaged document is treated as empty,
   * because the volume ids in the assignments still protect the volumes. Rejects with a CodedError
   * if the disk fails.
   */
  async read(): Promise<Map<string, UsedVolume>> {
    if (this.#volumes) return this.#volumes;
    const text = Buffer.from((await readEvenIfDamaged(this.#store, DOCUMENT)) ?? []).toString();
    this.#volumes ??= new Map(Object.entries(documentSchema.safeParse(parseJson(text)).data ?? {}));
    return this.#volumes;
  }

  /** Updates the entry for a volume, or removes it if `used` is undefined. */
  async set(volume: string, used: UsedVolume | undefined): Promise<void> {
    const volumes = await this.read();
    if (isEqual(volumes.get(volume), used)) return;
    if (used) volumes.set(volume, used);
    else volumes.delete(volume);
    this.#isSaved = false;
    await this.save();
  }

  /** Writes unsaved changes. A full disk must not stop an instance, so the next call retries. */
  async save(): Promise<void> {
    if (this.#isSaved) return;
    this.#isSaved = true;
    const text = JSON.stringify(Object.fromEntries(this.#volumes ?? []));
    await this.#store.write(DOCUMENT, Buffer.from(text)).catch(() => {
      this.#isSaved = false;
    });
  }
}
