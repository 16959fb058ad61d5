/**
 * The records and files that a store has of one application at one site (core/copies/layout.ts).
 */
import * as z from 'zod/mini';
import { mapInLanes } from '../../../../async/map-in-lanes.ts';
import { parseJson } from '../../../../core/base/parse-json.ts';
import { extensible } from '../../../../core/model/compatibility.ts';
import { parseBounded } from '../../../../core/model/validation.ts';
import {
  folderOfSite,
  inPhases,
  isAnchor,
  PASSWORD_FILE,
  RECORDS,
} from '../../core/copies/layout.ts';
import { copyLimits } from '../../core/copies/limits.ts';
import {
  type CopyFile,
  type CopyHeader,
  type CopyRecord,
  copyRecordSchema,
  listFileOf,
} from '../../core/copies/messages.ts';
import { REPOSITORY_FILE } from '../../core/snapshot.ts';
import type { BackupStorage, StorageEntry } from '../../ports/copies/backup-storage.ts';
import { collect, hashChunks, hashOf } from './files.ts';
import { decodeFileList } from './frames.ts';

const READ_LANES = 8;
const envelopeSchema = z.object({ sha256: z.string(), record: z.looseObject({}) });

export interface RecordEntry extends StorageEntry {
  readonly id: string;
}

export interface SweepRules {
  /** Whether an upload that was last continued at this time has been given up. */
  readonly isAbandoned: (stampMs: number) => boolean;
  /** Throws if this process must not delete anything, because another one now runs the store. */
  readonly assertInCharge: () => void;
}

export function encodeRecord(record: CopyRecord): Buffer {
  return Buffer.from(JSON.stringify({ sha256: hashOf(JSON.stringify(record)), record }));
}

export class ApplicationCopies {
  readonly site: string;
  readonly folder: string;
  readonly #storage: BackupStorage;

  constructor(storage: BackupStorage, site: string, application: string) {
    this.#storage = storage;
    this.site = site;
    this.folder = `${folderOfSite(site)}/${application}`;
  }

  keyOf(repository: string, path: string): string {
    return `${this.folder}/${repository}/${path}`;
  }

  recordKeyOf(id: string): string {
    return this.keyOf(RECORDS, `${id}.json`);
  }

  async recordEntries(): Promise<RecordEntry[]> {
    return (await this.#storage.list(`${this.folder}/${RECORDS}`))
      .filter(({ path }) => /^[0-9a-f]{64}\.json$/.test(path))
      .map((entry) => ({ ...entry, id: entry.path.slice(0, 64) }));
  }

  async readRecord(id: string): Promise<CopyRecord | 'absent' | 'damaged'> {
    const chunks = await this.#storage.read(this.recordKeyOf(id));
    if (chunks === null) return 'absent';
    const text = (await collect(chunks, copyLimits.copyRecordBytes)).toString();
    const { data } = envelopeSchema.safeParse(parseJson(text));
    if (!data || hashOf(JSON.stringify(data.record)) !== data.sha256) return 'damaged';
    return parseBounded(extensible(copyRecordSchema), data.record).data ?? 'damaged';
  }

  /** Returns the intact records in the order of their arrival, and the ids of the others. */
  async readRecords(
    entries?: readonly RecordEntry[],
  ): Promise<{ records: CopyRecord[]; damaged: string[] }> {
    const ids = (entries ?? (await this.recordEntries())).map(({ id }) => id);
    const all = await mapInLanes(ids, READ_LANES, (id) => this.readRecord(id));
    return {
      records: all.filter((one) => typeof one !== 'string').sort((a, b) => a.sequence - b.sequence),
      damaged: ids.filter((_id, at) => all[at] === 'damaged'),
    };
  }

  /** Resolves to null if the list is missing or damaged. */
  async readList(repository: string, sha256: string): Promise<CopyFile[] | null> {
    const chunks = await this.#storage.read(this.keyOf(repository, `lists/${sha256}`));
    return decodeFileList(await collect(chunks, copyLimits.copyListBytes), sha256);
  }

  async hashFile(repository: string, path: string): Promise<string | null> {
    return hashChunks(await this.#storage.read(this.keyOf(repository, path)));
  }

  /** Returns a copy's files, and those that are absent, truncated or marked as damaged. */
  async survey(copy: CopyHeader): Promise<{ files: CopyFile[] | null; missing: CopyFile[] }> {
    const files = await this.readList(copy.repository, copy.list.sha256);
    if (files === null) return { files, missing: [listFileOf(copy)] };
    const stored = await this.#storage.list(`${this.folder}/${copy.repository}`);
    const sizes = new Map(stored.map(({ bytes, path }) => [path, bytes]));
    const isMissing = ({ bytes, path, sha256 }: CopyFile) =>
      sizes.get(path) !== bytes || sizes.has(`damaged/${sha256}`);
    return { files, missing: [listFileOf(copy), ...files].filter(isMissing) };
  }

  /** Deletes the chosen records, and then the files that no record and no upload needs. */
  async sweep(
    choose: (records: readonly CopyRecord[]) => readonly string[],
    rules: SweepRules,
  ): Promise<void> {
    const remove = (key: string) => {
      rules.assertInCharge();
      return this.#storage.remove(key);
    };
    const { damaged, records } = await this.readRecords();
    const chosen = new Set(choose(records));
    for (const id of chosen) await remove(this.recordKeyOf(id));
    // A damaged record may name any file.
    if (damaged.some((id) => !chosen.has(id))) return;
    for (const repository of await this.#storage.folders(this.folder)) {
      const copies = records
        .map(({ copy }) => copy)
        .filter((copy) => copy.repository === repository);
      const unused = await this.#findUnused(repository, copies, chosen, rules);
      // Lists go last, because they are what lets the next sweep continue this one.
      const files = inPhases(unused)
        .reverse()
        .flat()
        .sort((a, b) => Number(isList(a)) - Number(isList(b)));
      for (const { path } of files) await remove(this.keyOf(repository, path));
    }
  }

  async #findUnused(
    repository: string,
    copies: readonly CopyHeader[],
    deleted: ReadonlySet<string>,
    { isAbandoned }: SweepRules,
  ): Promise<StorageEntry[]> {
    const stored = await this.#storage.list(`${this.folder}/${repository}`);
    // Every upload starts with a list, so a folder without any is not Tendril's.
    if (!stored.some(isList)) return [];
    const recorded = new Set(copies.map(({ list }) => list.sha256));
    const kept = new Set(
      copies.filter(({ id }) => !deleted.has(id)).map(({ list }) => list.sha256),
    );
    const uploading = stored
      .filter((entry) => isList(entry) && !isAbandoned(entry.modifiedAtMs))
      .map(({ path }) => path.slice(-64))
      .filter((list) => !recorded.has(list));
    const unused = new Map(stored.filter(isOwnFile).map((entry) => [entry.path, entry]));
    if (kept.size > 0) unused.delete(PASSWORD_FILE);
    for (const list of [...kept, ...uploading]) {
      const files = await this.readList(repository, list);
      if (files === null && kept.has(list)) return [];
      unused.delete(`lists/${list}`);
      for (const { path, sha256 } of files ?? []) {
        unused.delete(path);
        unused.delete(`damaged/${sha256}`);
      }
    }
    return [...unused.values()];
  }
}

function isList({ path }: StorageEntry): boolean {
  return /^lists\/[0-9a-f]{64}$/.test(path);
}

function isOwnFile({ path }: StorageEntry): boolean {
  return (
    REPOSITORY_FILE.test(path) ||
    isAnchor(path) ||
    path === PASSWORD_FILE ||
    /^(?:lists|damaged)\//.test(path)
  );
}
