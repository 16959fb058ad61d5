/**
 * The volumes with which a node has started an instance. The list is a document of the node, so it
 * survives the loss of the disk that has the volumes.
 */
import * as z from 'zod/mini';
import { isEqual } from '../../core/base/equal.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { VOLUME_ID_PATTERN } from '../../core/model/messages/volume-ids.ts';
import { VOLUME_PATTERN } from '../../core/model/spec/volume.ts';
import { readEvenIfDamaged, type Store } from '../../ports/store.ts';

const DOCUMENT = 'volumes.json';

const locationSchema = z.object({
  realPath: z.string(),
  mountPoint: z.string(),
  mountRoot: z.string(),
  createdAtNs: z.nullable(z.string()),
  folderId: z.nullable(z.string()),
});

const watchedFolderSchema = z.object({
  path: z.string(),
  filesAt: z.optional(locationSchema),
  /** An instance has used the folder, so `mounts[].create` must not create it again. */
  mustExist: z.optional(z.literal(true)),
});
export type WatchedFolder = z.output<typeof watchedFolderSchema>;

const usedVolumeSchema = z.object({
  id: z.string().check(z.regex(VOLUME_ID_PATTERN)),
  /**
   * Identifies the volume's folder. It changes if the folder is recreated or is on a different file
   * system.
   */
  inode: z.string(),
  /** Where the volume's folder was when an instance last started with it. */
  location: z.optional(locationSchema),
  /** See `VolumeReport`. Host folders have no folder in the data directory, so `inode` is empty. */
  folders: z.optional(z.array(z.string())),
  /** The host folders of the latest instance, and where each of them last had files. */
  watched: z.optional(z.array(watchedFolderSchema)),
});
export type UsedVolume = z.output<typeof usedVolumeSchema>;
const documentSchema = z.record(z.string().check(z.regex(VOLUME_PATTERN)), usedVolumeSchema);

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
