/** The space that sites use in a store, and the incomplete files that they are uploading. */
import { appendFile, rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { formatBytes } from '../../../../core/base/quantity.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { folderOfSite, siteOfFolder } from '../../core/copies/layout.ts';
import { copyLimits } from '../../core/copies/limits.ts';
import type { BackupStorage } from '../../ports/copies/backup-storage.ts';
import { createFolder, hashOf, spareBytesAt } from './files.ts';
import { FolderStorage } from './folder-storage.ts';

/** A smaller file still takes a block. */
const BLOCK_BYTES = 4_096;
/** A site's incomplete files are measured whenever one of them has grown by this much. */
const TRIM_BYTES = 4 * 1024 ** 2;

export interface StoreSpaceComponents {
  readonly storage: BackupStorage;
  readonly settings: () => { readonly retain: number; readonly siteQuota: number };
  readonly quotaHolderOf: (site: string) => string;
  /** The space that the store may still take on the local disk. Measured by default. */
  readonly spareBytes?: (() => number) | undefined;
}

interface HolderUsage {
  bytes: number;
  files: number;
  readonly sites: Set<string>;
}

export async function listSites(storage: BackupStorage): Promise<string[]> {
  return (await storage.folders('')).flatMap((folder) => siteOfFolder(folder) ?? []);
}

export class StoreSpace {
  readonly #components: StoreSpaceComponents;
  readonly #incoming: string;
  readonly #usages = new Map<string, Promise<HolderUsage>>();

  constructor(components: StoreSpaceComponents, directory: string) {
    this.#components = components;
    this.#incoming = join(directory, '.incoming');
  }

  partialPathOf(site: string, key: string, sha256: string): string {
    return join(this.#partialsOf(site), hashOf(`${key} ${sha256}`));
  }

  /** Adds a chunk to an incomplete file that will have `bytes` bytes. */
  async append(
    site: string,
    path: string,
    bytes: number,
    offset: number,
    data: Uint8Array,
  ): Promise<void> {
    if (offset === 0) await this.requireRoom(site, bytes);
    if (offset === 0 || (offset % TRIM_BYTES) + data.length >= TRIM_BYTES)
      await this.#trimPartials(dirname(path));
    await this.requireDisk(bytes - offset);
    if (offset === 0) await createFolder(dirname(path));
    await appendFile(path, data, { mode: 0o600 });
  }

  /** Deletes a site's oldest incomplete files if it has too many, or if they are too large. */
  async #trimPartials(folder: string): Promise<void> {
    const partials = await new FolderStorage(folder).list('');
    let room = Math.min(this.#components.settings().siteQuota, 2 * copyLimits.copyFileBytes);
    for (const [at, one] of partials.sort((a, b) => b.modifiedAtMs - a.modifiedAtMs).entries()) {
      room -= one.bytes;
      if (room < 0 || at + 1 >= copyLimits.partialCopyFiles)
        await rm(join(folder, one.path), { force: true });
    }
  }

  async removePartials(isAbandoned: (stampMs: number) => boolean): Promise<void> {
    for (const { modifiedAtMs, path } of await new FolderStorage(this.#incoming).list(''))
      if (isAbandoned(modifiedAtMs)) await rm(join(this.#incoming, path), { force: true });
  }

  async requireDisk(bytes: number): Promise<void> {
    await createFolder(this.#incoming);
    const spare =
      this.#components.spareBytes?.() ??
      (await spareBytesAt(this.#incoming, 1 / 5, copyLimits.backupStoreFreeBytes));
    if (bytes > spare) throw new CodedError('backup_store_full', 'its disk is low on free space');
  }

  async requireRoom(site: string, bytes: number): Promise<void> {
    this.#checkQuota(await this.#usageOf(site), site, bytes);
  }

  /** Counts a new file against the site's quota, and writes it if it fits. */
  async charge(site: string, bytes: number, write: () => Promise<void>): Promise<void> {
    const usage = await this.#usageOf(site);
    this.#checkQuota(usage, site, bytes);
    count(usage, bytes, 1);
    usage.sites.add(site);
    await write().catch((error: unknown) => {
      count(usage, bytes, -1);
      throw error;
    });
  }

  /** Has the site's usage measured again when it is next needed. */
  invalidate(site: string): void {
    this.#usages.delete(this.#components.quotaHolderOf(site));
  }

  async sitesSharingQuota(site: string): Promise<string[]> {
    const { quotaHolderOf, storage } = this.#components;
    return (await listSites(storage)).filter((one) => quotaHolderOf(one) === quotaHolderOf(site));
  }

  #checkQuota(usage: HolderUsage, site: string, bytes: number): void {
    const { quotaHolderOf, settings } = this.#components;
    const { siteQuota } = settings();
    const full = (what: string) =>
      new CodedError(
        'backup_store_full',
        `${quotaHolderOf(site) || 'this site'} would exceed ${what}`,
      );
    if (usage.bytes + bytes > siteQuota) throw full(`its quota of ${formatBytes(siteQuota)}`);
    if (usage.files >= copyLimits.storedFilesPerSite)
      throw full(`${copyLimits.storedFilesPerSite} files`);
    if (!usage.sites.has(site) && usage.sites.size >= copyLimits.sitesPerBackupQuota)
      throw full(`${copyLimits.sitesPerBackupQuota} sites without a Site resource`);
  }

  #partialsOf(site: string): string {
    return join(this.#incoming, folderOfSite(this.#components.quotaHolderOf(site)));
  }

  #usageOf(site: string): Promise<HolderUsage> {
    const holder = this.#components.quotaHolderOf(site);
    const usage = this.#usages.get(holder) ?? this.#measure(site);
    this.#usages.set(holder, usage);
    usage.catch(() => this.#usages.delete(holder));
    return usage;
  }

  async #measure(site: string): Promise<HolderUsage> {
    const usage = { bytes: 0, files: 0, sites: new Set(await this.sitesSharingQuota(site)) };
    for (const one of usage.sites)
      for (const { bytes } of await this.#components.storage.list(folderOfSite(one)))
        count(usage, bytes, 1);
    return usage;
  }
}

function count(usage: HolderUsage, bytes: number, sign: 1 | -1): void {
  usage.bytes += sign * Math.max(bytes, BLOCK_BYTES);
  usage.files += sign;
}
