/**
 * Carries out requests on one storage, for an orchestrator or on a peer. It has no keys, and all
 * that it knows is in the storage. It works only when asked, so an idle store writes nothing.
 *
 * Invariants:
 *  - backups/add-only: No request of a child replaces or deletes an intact file of a copy.
 *  - backups/record-comes-last: A record is written only when all of its files are stored, and
 *    never during a sweep of its site.
 */
import { rm } from 'node:fs/promises';
import { KeyedQueue } from '../../../../async/keyed-queue.ts';
import { mapInLanes } from '../../../../async/map-in-lanes.ts';
import { unreachable } from '../../../../core/base/assert.ts';
import type { ClockHistory } from '../../../../core/base/clock-history.ts';
import { splitLevel } from '../../../../core/base/ids.ts';
import { CodedError } from '../../../../core/model/errors.ts';
import { systemCode } from '../../../../io/system-code.ts';
import type { Clock } from '../../../../ports/clock.ts';
import {
  ARCHIVE_FILE,
  folderOfSite,
  isAnchor,
  PASSWORD_FILE,
  pathWithin,
  translateApplication,
} from '../../core/copies/layout.ts';
import { copyLimits } from '../../core/copies/limits.ts';
import {
  type CopyCall,
  type CopyFile,
  type CopyHeader,
  type CopyRecord,
  type CopyReply,
  listFileOf,
} from '../../core/copies/messages.ts';
import { findExpiredCopies } from '../../core/copies/retention.ts';
import { backupLimits } from '../../core/limits.ts';
import {
  ApplicationCopies,
  encodeRecord,
  type RecordEntry,
  type SweepRules,
} from './application-copies.ts';
import { collect, hashLocal, hashOf, isDiskFull, sizeOfLocal } from './files.ts';
import { listSites, StoreSpace, type StoreSpaceComponents } from './store-space.ts';

const SWEEP_INTERVAL_MS = 3_600_000;
/** A check replies after this time, so that its request does not time out. */
const CHECK_SLICE_MS = 10_000;
const OPEN_COPIES = 32;
const LANES = 8;

export interface CopyStoreComponents
  extends StoreSpaceComponents,
    Pick<SweepRules, 'assertInCharge'> {
  readonly clock: Pick<Clock, 'elapsedMs' | 'nowMs'>;
  /** Should have its first reading from the start of the process (ADR 0013). */
  readonly history: ClockHistory;
  readonly onSweepFailed: (error: unknown) => void;
}

export class CopyStore {
  readonly #components: CopyStoreComponents;
  readonly #space: StoreSpace;
  readonly #rules: SweepRules;
  /** Orders the commits and sweeps of all sites below one child. */
  readonly #sites = new KeyedQueue();
  readonly #files = new KeyedQueue();
  /** The budget of each call that continues without its caller. */
  readonly #abandoned = new Map<Promise<CopyReply>, string>();
  readonly #sweptAtMs = new Map<string, number>();
  /** The files of the copies that were read last, by the keys of their records. */
  readonly #opened = new Map<string, { repository: string; paths: ReadonlySet<string> }>();

  /** Incomplete files are kept below `directory`, which a folder storage must share. */
  constructor(components: CopyStoreComponents, directory: string) {
    const { assertInCharge, history } = components;
    this.#components = components;
    this.#space = new StoreSpace(components, directory);
    const isAbandoned = (atMs: number) => history.hasOutlived(atMs, copyLimits.abandonedUploadMs);
    this.#rules = { assertInCharge, isAbandoned };
  }

  /**
   * Like `handle`, but rejects as soon as the caller gives up. Work that has begun continues, so
   * that a repeated request finds it done, and a site with too much of it has to wait.
   */
  handleUntilAborted(call: CopyCall, signal: AbortSignal): Promise<CopyReply> {
    // Each type has its own budget, so that stuck uploads do not block a restore.
    const budget = `${this.#components.quotaHolderOf(call.site)} ${call.type}`;
    const own = [...this.#abandoned.values()].filter((one) => one === budget);
    if (signal.aborted || own.length >= copyLimits.abandonedCopyRequests)
      return Promise.reject(createTimeoutError());
    const work = this.handle(call, signal);
    return new Promise((resolve, reject) => {
      const abandon = () => {
        this.#abandoned.set(work, budget);
        reject(createTimeoutError());
      };
      signal.addEventListener('abort', abandon);
      void work.then(resolve, reject).finally(() => {
        signal.removeEventListener('abort', abandon);
        this.#abandoned.delete(work);
      });
    });
  }

  /** The caller has checked `site` and `scope`. A call is skipped if aborted before its turn. */
  async handle(call: CopyCall, signal?: AbortSignal): Promise<CopyReply> {
    const { clock, history } = this.#components;
    history.read(clock.nowMs(), clock.elapsedMs());
    try {
      return await this.#dispatch(call, signal);
    } catch (error) {
      if (error instanceof CodedError || !systemCode(error)) throw error;
      const code = isDiskFull(error) ? 'backup_store_full' : 'backup_store_refused';
      throw new CodedError(code, `its disk reported ${systemCode(error)}`, [], error);
    }
  }

  #dispatch(call: CopyCall, signal?: AbortSignal): Promise<CopyReply> {
    const unlessAborted = (action: () => Promise<CopyReply>) => () =>
      signal?.aborted ? Promise.reject(createTimeoutError()) : action();
    const own = new ApplicationCopies(this.#components.storage, call.site, call.application);
    switch (call.type) {
      case 'commit':
        return this.#exclusively(
          call.site,
          unlessAborted(() => this.#commit(own, call.copy)),
        );
      case 'write':
        return this.#files.run(
          own.keyOf(call.repository, call.file.path),
          unlessAborted(() => this.#write(own, call)),
        );
      case 'check':
        return this.#check(own, call);
      case 'list':
        return this.#list(call);
      case 'open':
        return this.#open(call);
      case 'read':
        return this.#read(call);
      case 'forget':
        return this.#forget(call);
      default:
        return unreachable(call);
    }
  }

  #exclusively<T>(site: string, action: () => Promise<T>): Promise<T> {
    return this.#sites.run(site.split('/', 1).join(), action);
  }

  async #commit(copies: ApplicationCopies, copy: CopyHeader): Promise<CopyReply> {
    const { onSweepFailed, storage } = this.#components;
    // A bucket that forbids deletions must still accept new copies.
    await this.#sweepIfDue(copies.site).catch(onSweepFailed);
    const earlier = await copies.readRecord(copy.id);
    // The id of an archive comes from its name, so it says nothing about the contents.
    if (
      typeof earlier !== 'string' &&
      !copy.snapshot &&
      earlier.copy.list.sha256 !== copy.list.sha256
    )
      throw new CodedError('conflict', `the store has another backup called ${copy.repository}`);
    if (typeof earlier !== 'string' && (await copies.survey(earlier.copy)).missing.length === 0)
      return { type: 'commit', missing: [] };
    const { files, missing } = await copies.survey(copy);
    if (files !== null) {
      const anchor = anchorOf(copy, files);
      if (!(await this.#settleAnchor(copies, copy, anchor)) && !missing.includes(anchor))
        missing.push(anchor);
      if (missing.length === 0) await this.#record(copies, copy, anchor);
      else {
        await this.#space.requireRoom(
          copies.site,
          missing.reduce((sum, { bytes }) => sum + bytes, 0),
        );
        // The date of the list tells sweeps that its upload is still in progress. A bucket that
        // forbids overwriting keeps the first date.
        const key = copies.keyOf(copy.repository, listFileOf(copy).path);
        const list = await collect(await storage.read(key), copyLimits.copyListBytes);
        if (hashOf(list) === copy.list.sha256)
          await storage.write(key, list).catch((error: unknown) => {
            if (!(error instanceof CodedError) || error.code !== 'backup_store_refused')
              throw error;
          });
      }
    }
    const describe = async ({ path, sha256 }: CopyFile) => {
      const partial = this.#space.partialPathOf(
        copies.site,
        copies.keyOf(copy.repository, path),
        sha256,
      );
      return { path, received: await sizeOfLocal(partial) };
    };
    return { type: 'commit', missing: await mapInLanes(missing, LANES, describe) };
  }

  /**
   * Resolves to whether the anchor is stored. Its name does not tell its hash, so the records
   * decide whether a different file is damaged or must stay (backups/add-only).
   */
  async #settleAnchor(
    copies: ApplicationCopies,
    { repository }: CopyHeader,
    anchor: CopyFile,
  ): Promise<boolean> {
    const stored = await copies.hashFile(repository, anchor.path);
    if (stored === anchor.sha256) return true;
    const { damaged, records } = await copies.readRecords();
    const first = records.find(({ copy }) => copy.repository === repository);
    if (first ? first.anchor.sha256 !== anchor.sha256 : stored !== null && damaged.length > 0)
      throw new CodedError('conflict', `the store has other contents under the name ${repository}`);
    if (stored !== null)
      await this.#components.storage.remove(copies.keyOf(repository, anchor.path));
    return false;
  }

  async #record(copies: ApplicationCopies, copy: CopyHeader, anchor: CopyFile): Promise<void> {
    const { clock, storage } = this.#components;
    const entries = await copies.recordEntries();
    if (newestWithin(entries, backupLimits.listedSnapshots - 1).length < entries.length)
      throw new CodedError(
        'backup_store_full',
        `it has ${entries.length} copies in ${copies.folder}`,
      );
    const { damaged, records } = await copies.readRecords(entries);
    const sequence = (records.at(-1)?.sequence ?? 0) + 1;
    const bytes = encodeRecord({ copy, anchor, sequence, storedAtMs: clock.nowMs() });
    if (bytes.length > copyLimits.copyRecordBytes)
      throw new CodedError('too_large', 'the description of the snapshot');
    await this.#space.requireDisk(bytes.length);
    await this.#space.charge(copies.site, bytes.length, async () => {
      if (copy.snapshot) {
        // The oldest copy has the say, so that a later one cannot change the password.
        const { password } =
          records.find((one) => one.copy.repository === copy.repository)?.copy ?? copy;
        const stored = await copies.hashFile(copy.repository, PASSWORD_FILE);
        if (stored === null || (stored !== hashOf(password) && damaged.length === 0))
          await storage.write(copies.keyOf(copy.repository, PASSWORD_FILE), Buffer.from(password));
      }
      await storage.write(copies.recordKeyOf(copy.id), bytes);
    });
    this.#opened.delete(copies.recordKeyOf(copy.id));
  }

  async #write(copies: ApplicationCopies, call: CopyCall<'write'>): Promise<CopyReply> {
    const { storage } = this.#components;
    const { data = Buffer.alloc(0), file, offset, repository, site } = call;
    const key = copies.keyOf(repository, file.path);
    const localPath = this.#space.partialPathOf(site, key, file.sha256);
    const end = offset + data.length;
    if (end > file.bytes)
      throw new CodedError('invalid_request', `${file.path} is longer than announced`);
    if (offset === 0) await rm(localPath, { force: true });
    else if (offset !== (await sizeOfLocal(localPath))) return { type: 'write', isAccepted: false };
    await this.#space.append(site, localPath, file.bytes, offset, data);
    if (end < file.bytes) return { type: 'write', isAccepted: true };
    const isAccepted = (await hashLocal(localPath)) === file.sha256;
    if (isAccepted) {
      const stored = await copies.hashFile(repository, file.path);
      const isNeeded = isAnchor(file.path) ? stored === null : stored !== file.sha256;
      if (isNeeded)
        await this.#space.charge(site, file.bytes, () =>
          storage.write(key, { ...file, localPath }),
        );
      const mark = `damaged/${file.sha256}`;
      if ((await copies.hashFile(repository, mark)) !== null)
        await storage.remove(copies.keyOf(repository, mark));
    }
    await rm(localPath, { force: true });
    return { type: 'write', isAccepted };
  }

  async #check(copies: ApplicationCopies, { from, id }: CopyCall<'check'>): Promise<CopyReply> {
    const { clock, storage } = this.#components;
    const lost = { type: 'check', isIntact: false, next: null } as const;
    const record = await copies.readRecord(id);
    if (typeof record === 'string') return lost;
    const { list, repository } = record.copy;
    const files = await copies.readList(repository, list.sha256);
    if (files === null) return lost;
    const untilMs = clock.elapsedMs() + CHECK_SLICE_MS;
    let isIntact = true;
    for (const [at, { path, sha256 }] of files.slice(from).entries()) {
      if (at > 0 && clock.elapsedMs() > untilMs)
        return { type: 'check', isIntact, next: from + at };
      const stored = await copies.hashFile(repository, path);
      if (stored === sha256) continue;
      isIntact = false;
      // The file stays until it is replaced, because restic may still be able to read most of it.
      if (stored !== null)
        await storage.write(copies.keyOf(repository, `damaged/${sha256}`), Buffer.from(path));
    }
    return { type: 'check', isIntact, next: null };
  }

  /**
   * The copies of the requested application at `origin`, or null if the reader may not see them.
   */
  #visibleAt(
    origin: string,
    { application, scope, site }: CopyCall<'list' | 'open' | 'read'>,
  ): ApplicationCopies | null {
    const isVisible =
      origin === site || (scope !== undefined && pathWithin(scope, origin) !== null);
    const name = isVisible ? translateApplication(application, site, origin) : null;
    return name === null ? null : new ApplicationCopies(this.#components.storage, origin, name);
  }

  async #allVisible(call: CopyCall<'list' | 'open'>): Promise<ApplicationCopies[]> {
    const others = call.scope === undefined ? [] : await listSites(this.#components.storage);
    return [...new Set([call.site, ...others])].flatMap(
      (site) => this.#visibleAt(site, call) ?? [],
    );
  }

  async #list(call: CopyCall<'list'>): Promise<CopyReply> {
    const reply: CopyReply<'list'> = { type: 'list', items: [], archives: [], problems: [] };
    const found = await mapInLanes(await this.#allVisible(call), LANES, async (copies) => ({
      copies,
      entries: await copies.recordEntries(),
    }));
    // Each site gets a fair share of the reply, so that none can crowd out the others.
    found.sort((a, b) => a.entries.length - b.entries.length);
    let room: number = backupLimits.listedSnapshots;
    for (const [at, { copies, entries }] of found.entries()) {
      const listed = newestWithin(entries, room / (found.length - at));
      room -= listed.reduce((sum, entry) => sum + weightOf(entry), 0);
      if (listed.length < entries.length)
        reply.problems.push(
          `${entries.length - listed.length} older copies in ${copies.folder} are not listed`,
        );
      const { damaged, records } = await copies.readRecords(listed);
      for (const id of damaged)
        reply.problems.push(`the record of copy ${id.slice(0, 8)} in ${copies.folder} is damaged`);
      const site = pathWithin(call.site, copies.site) ?? copies.site;
      for (const { anchor, copy, storedAtMs } of records)
        if (copy.snapshot)
          reply.items.push({ ...copy.snapshot, site, storedAtMs, locations: ['store'] });
        else reply.archives.push({ name: copy.repository, bytes: anchor.bytes, storedAtMs });
    }
    return reply;
  }

  async #open(call: CopyCall<'open'>): Promise<CopyReply> {
    for (const copies of await this.#allVisible(call)) {
      const record = await copies.readRecord(call.id);
      if (record === 'absent') continue;
      if (record === 'damaged') throw new CodedError('snapshot_damaged', 'its record in the store');
      return {
        type: 'open',
        copy: record.copy,
        source: '',
        origin: copies.site,
        isForeign: copies.site !== call.site,
      };
    }
    throw new CodedError('not_found', `a copy of ${call.id.slice(0, 8)}`);
  }

  async #read(call: CopyCall<'read'>): Promise<CopyReply> {
    const copies = this.#visibleAt(call.origin, call);
    const opened = copies && (await this.#filesOf(copies, call.id));
    if (!copies || !opened?.paths.has(call.path))
      throw new CodedError('not_found', `this file of ${call.id.slice(0, 8)}`);
    const chunks = await this.#components.storage.read(
      copies.keyOf(opened.repository, call.path),
      call,
    );
    return { type: 'read', data: await collect(chunks, call.bytes) };
  }

  async #filesOf(copies: ApplicationCopies, id: string) {
    const key = copies.recordKeyOf(id);
    if (this.#opened.has(key)) return this.#opened.get(key);
    const record = await copies.readRecord(id);
    if (typeof record === 'string') return undefined;
    const { list, repository } = record.copy;
    const files = await copies.readList(repository, list.sha256);
    if (files === null) throw new CodedError('snapshot_damaged', 'its list of files in the store');
    if (this.#opened.size >= OPEN_COPIES) this.#opened.clear();
    const paths = new Set([listFileOf(record.copy), ...files].map(({ path }) => path));
    return this.#opened.set(key, { repository, paths }).get(key);
  }

  /** Ignores the level of the application, so that those of the sites can be named too. */
  async #forget({ application, id, isDryRun, origin }: CopyCall<'forget'>): Promise<CopyReply> {
    const { storage } = this.#components;
    const [ids, origins]: [string[], string[]] = [[], []];
    for (const site of (await listSites(storage)).filter((one) => one === (origin ?? one)))
      for (const name of await storage.folders(folderOfSite(site))) {
        if (splitLevel(name).name !== splitLevel(application).name) continue;
        const copies = new ApplicationCopies(storage, site, name);
        const found = (await copies.recordEntries())
          .map((one) => one.id)
          .filter((one) => one.startsWith(id));
        ids.push(...found);
        if (found.length > 0) origins.push(site);
        if (!isDryRun && found.length > 0)
          await this.#exclusively(site, () => this.#sweep(copies, () => found));
      }
    return { type: 'forget', ids, origins };
  }

  async #sweepIfDue(site: string): Promise<void> {
    const { clock, history, quotaHolderOf, settings, storage } = this.#components;
    const { retain } = settings();
    const sinceMs = clock.elapsedMs() - (this.#sweptAtMs.get(quotaHolderOf(site)) ?? -Infinity);
    if (sinceMs < Math.min(retain, SWEEP_INTERVAL_MS)) return;
    this.#sweptAtMs.set(quotaHolderOf(site), clock.elapsedMs());
    this.#space.invalidate(site); // an operator may have deleted files
    await this.#space.removePartials(this.#rules.isAbandoned);
    const choose = (records: readonly CopyRecord[]) =>
      findExpiredCopies(records, (atMs) => history.hasOutlived(atMs, retain)).map(
        ({ copy }) => copy.id,
      );
    for (const one of await this.#space.sitesSharingQuota(site))
      for (const application of await storage.folders(folderOfSite(one)))
        await this.#sweep(new ApplicationCopies(storage, one, application), choose);
  }

  #sweep(
    copies: ApplicationCopies,
    choose: (records: readonly CopyRecord[]) => string[],
  ): Promise<void> {
    return copies.sweep(choose, this.#rules).finally(() => {
      this.#opened.clear();
      this.#space.invalidate(copies.site);
    });
  }
}

function anchorOf({ id, snapshot }: CopyHeader, files: readonly CopyFile[]): CopyFile {
  const [anchor, other] = files.filter(({ path }) => isAnchor(path));
  const hasSnapshot = !snapshot || files.some(({ path }) => path === `snapshots/${id}`);
  if (anchor && anchor.path === (snapshot ? 'config' : ARCHIVE_FILE) && !other && hasSnapshot)
    return anchor;
  throw new CodedError('invalid_request', 'the files are not a repository with this snapshot');
}

/** An unusually large record counts as several, which bounds the size of a listing. */
function weightOf({ bytes }: RecordEntry): number {
  return Math.ceil(bytes / 2_048);
}

function newestWithin(entries: readonly RecordEntry[], room: number): RecordEntry[] {
  let weight = 0;
  return entries
    .toSorted((a, b) => b.modifiedAtMs - a.modifiedAtMs)
    .filter((entry) => {
      weight += weightOf(entry);
      return weight <= room;
    });
}

function createTimeoutError(): CodedError {
  return new CodedError('unreachable', 'the backup store did not respond in time');
}
