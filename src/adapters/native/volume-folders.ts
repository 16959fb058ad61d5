/**
 * Keeps volumes as folders in the data directory of a node: `volumes/OWNER/VOLUME`, with the id
 * in `VOLUME.id` beside it (ADR 0057). The owner's folder protects them, because only the
 * instance that uses them can traverse it.
 *
 *  - volumes/seed-once: No instance starts with a part of a seed. A volume that has been seeded, or
 *    that had files when it met its seed, is never seeded again.
 *  - volumes/hang-stays-local: A volume whose file system hangs delays only its own instances.
 */

import { randomBytes } from 'node:crypto';
import { chmod, mkdir, open, readdir, rmdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { KeyedQueue } from '../../async/keyed-queue.ts';
import { splitLevel } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import {
  describeRemedy,
  expectsHostFolders,
  limitFolders,
  VOLUME_ID_PATTERN,
  type VolumeReport,
} from '../../core/model/messages/volume-ids.ts';
import {
  creatableFoldersOf,
  overlaps,
  writableFoldersOf,
} from '../../core/model/spec/host-folders.ts';
import {
  type DeclaredVolume,
  fullVolumeName,
  HOST_FOLDERS,
  IMAGE_VOLUMES,
  isHostFolders,
  isShared,
  SHARED_MARK,
  sharesSockets,
  VOLUME_PATTERN,
  type VolumeReference,
  volumeOwner,
} from '../../core/model/spec/volume.ts';
import { copyFiles } from '../../io/copy-files.ts';
import { discardFill, fillFolder, finishFill } from '../../io/fill-folder.ts';
import { hasFiles } from '../../io/has-files.ts';
import { emptyFolder } from '../../io/remove-folder.ts';
import type { Store } from '../../ports/store.ts';
import type {
  PlacedSeed,
  PlacedVolume,
  VolumeFolders,
  VolumeReplacement,
} from '../../ports/volume-folders.ts';
import {
  checkHostFolder,
  isOtherVolumeFolder,
  isPersistent,
} from '../../data/core/host-folder-check.ts';
import { checkVolume, type VolumeOnDisk } from '../../data/core/volume-check.ts';
import { fileFailure, ioErrorCode } from '../shared/linux/io-errors.ts';
import { makePrivate } from '../shared/linux/private-folder.ts';
import { findLocation, HostFolderProbe } from './host-folder-probe.ts';
import { VolumeKinds } from './linux/volume-kinds.ts';
import { type UsedVolume, UsedVolumes, type WatchedFolder } from './used-volumes.ts';
import { DraftedVolumeFiles } from './volume-files.ts';

/** The extension of a file beside a volume, with the id that the volume had when it was seeded. */
const SEEDED_MARK = '.seeded';

export class FileVolumeFolders implements VolumeFolders {
  readonly files: DraftedVolumeFiles;
  readonly #directory: string;
  readonly #openStore: (directory: string) => Store;
  readonly #used: UsedVolumes;
  readonly #kinds: VolumeKinds;
  readonly #probe = new HostFolderProbe();
  /**
   * Actions on a volume run one at a time, so that no instance starts while its folder is being
   * deleted.
   */
  readonly #queue = new KeyedQueue();
  /** When each pending `stat` of a volume began. */
  readonly #statsSinceMs = new Map<string, number>();
  #listed: readonly VolumeReport[] = [];
  #overdueReports = 0;

  /**
   * `openStore` opens a store of durable files in a given directory. `dataDirectory` is the node's
   * data directory.
   */
  constructor(
    openStore: (directory: string) => Store,
    dataDirectory: string,
    kinds = new VolumeKinds(),
  ) {
    this.#kinds = kinds;
    this.#directory = join(dataDirectory, 'volumes');
    this.#openStore = openStore;
    this.#used = new UsedVolumes(openStore(join(dataDirectory, 'documents')));
    this.files = new DraftedVolumeFiles(this.#directory, (plan) => this.#markReplaced(plan));
  }

  async check(assignment: Assignment): Promise<void> {
    const { id, service, spec } = assignment;
    await this.#requireData(assignment);
    const volumes = spec.volumes.map((one) => fullVolumeName(volumeOwner(id, service), one));
    for (const owner of new Set(volumes.map((volume) => dirname(volume))))
      await this.#run(owner, async () =>
        this.#kinds.checkUpdate(join(this.#directory, owner), spec.runtime, sharesSockets(spec)),
      );
  }

  /** Rejects with `volume_missing` if a previously used volume or host folder is gone. */
  async #requireData(assignment: Assignment): Promise<void> {
    const service = volumeOwner(assignment.id, assignment.service);
    await this.files.requireFinished(assignment);
    for (const declared of assignment.spec.volumes)
      await this.#run(fullVolumeName(service, declared), () => this.#isNew(declared, assignment));
    await this.#requireHostFolders(assignment);
  }

  async place(
    assignment: Assignment,
    seeds: readonly PlacedSeed[] = [],
    isBorrowed = false,
  ): Promise<readonly PlacedVolume[]> {
    const service = volumeOwner(assignment.id, assignment.service);
    // Check all volumes first, so that nothing is created where a disk has yet to be mounted.
    await this.#requireData(assignment);
    const { runtime } = assignment.spec;
    if (sharesSockets(assignment.spec))
      await this.#run(service, async () => this.#kinds.recordSharing(this.#directory));
    const placed: PlacedVolume[] = [];
    for (const declared of assignment.spec.volumes) {
      const { name, path } = declared;
      const volume = fullVolumeName(service, declared);
      const source = join(this.#directory, volume);
      await this.#run(volume, async () => {
        this.#kinds.checkStart(dirname(source), runtime);
        if (await this.#isNew(declared, assignment)) await this.#create(volume, declared);
        this.#kinds.record(dirname(source), runtime);
        await chmod(this.#directory, 0o711);
        await chmod(dirname(source), 0o700);
        // A later version that runs as a process may traverse the service's folder while a replica
        // of this version is still running.
        if (name === IMAGE_VOLUMES) await makePrivate(source);
        if (isShared(declared) && !isBorrowed) await this.#markShared(volume);
        await finishFill(source);
        const seed = seeds.find((one) => one.path === path);
        if (seed) await this.#seed(volume, seed, isShared(declared), runtime === 'container');
      });
      const serviceFolder = join(this.#directory, service);
      placed.push(isShared(declared) ? { path, source, serviceFolder } : { path, source });
    }
    return placed;
  }

  async markUsed(assignment: Assignment): Promise<void> {
    const { id: instance, service, spec } = assignment;
    for (const declared of spec.volumes)
      await this.#run(fullVolumeName(volumeOwner(instance, service), declared), async (volume) => {
        // A container of the same service may have replaced the record before the process started.
        if (spec.runtime !== 'container')
          this.#kinds.record(join(this.#directory, dirname(volume)), spec.runtime);
        await this.#recordUse(volume);
      }).catch(() => undefined); // the disk fails; the next start marks the volume
    const folders = writableFoldersOf(spec);
    if (folders.length === 0) return;
    await this.#run(`${volumeOwner(instance, service)}/${HOST_FOLDERS}`, async (volume) => {
      const used = (await this.#used.read()).get(volume);
      const all = [...new Set([...folders, ...(used?.folders ?? [])])].slice(0, limits.mounts);
      const kept = used && !isLossAccepted(used, assignment) ? used : undefined;
      const watched: WatchedFolder[] = [];
      for (const path of new Set(folders)) {
        const { filesAt } = kept?.watched?.find((one) => one.path === path) ?? {};
        const isCreatable = creatableFoldersOf(spec).includes(path);
        const mustExist = isCreatable && isPersistent(await this.#probe.inspect(path));
        watched.push({ path, ...(filesAt && { filesAt }), ...(mustExist && { mustExist }) });
      }
      await this.#used.set(volume, {
        id: kept?.id ?? createId(),
        inode: '',
        folders: all,
        watched,
      });
    }).catch(() => undefined);
  }

  async #recordUse(volume: string): Promise<void> {
    const id = await this.#readId(volume);
    const inode = await inodeOf(join(this.#directory, volume));
    if (id === null || inode === null) return;
    const location = await findLocation(join(this.#directory, volume));
    await this.#used.set(volume, location ? { id, inode, location } : { id, inode });
  }

  /** Accepts the new folders as the data of their volumes, even if the old ones were missing. */
  async #markReplaced(plan: VolumeReplacement): Promise<void> {
    const { hostFolders, hostVolumes = [], omittedFolders = [], seeded, volumes } = plan;
    const isReplaced = (folder: string) =>
      !omittedFolders.includes(folder) && hostFolders.some((path) => overlaps(path, folder));
    const all = await this.#used.read();
    for (const volume of volumes)
      await this.#run(volume, async () => {
        await discardFill(join(this.#directory, volume));
        const id = await this.#writeId(volume, all.get(volume)?.id);
        if (seeded?.includes(volume))
          await this.#storeOf(volume).write(basename(volume) + SEEDED_MARK, Buffer.from(`${id}\n`));
        await this.#recordUse(volume);
      });
    for (const [volume, used] of all) {
      const watched = used.watched?.map((one) => (isReplaced(one.path) ? { path: one.path } : one));
      if (watched) await this.#used.set(volume, { ...used, watched });
    }
    for (const { folders, name } of hostVolumes) {
      const restored = folders.filter(isReplaced);
      if (all.has(name) || restored.length === 0) continue;
      // Without a record, the service keeps waiting for the folders that it still lacks.
      const omitted = folders.filter((one) => omittedFolders.includes(one));
      if (await this.#findFolderWithoutFiles(omitted)) continue;
      const watched = restored.map((path) => ({ path }));
      await this.#used.set(name, { id: createId(), inode: '', folders: restored, watched });
    }
  }

  async #findFolderWithoutFiles(paths: readonly string[]): Promise<string | undefined> {
    for (const path of paths)
      if (['absent', 'empty'].includes((await this.#probe.inspect(path)).content)) return path;
    return undefined;
  }

  async list(): Promise<readonly VolumeReport[]> {
    void this.files.resume();
    await this.#used.save();
    const used = await this.#used.read().catch(() => new Map<string, UsedVolume>());
    const volumes = new Set(used.keys());
    for (const owner of await namesIn(this.#directory))
      for (const name of await namesIn(join(this.#directory, owner)))
        if (VOLUME_PATTERN.test(`${owner}/${name}`)) volumes.add(`${owner}/${name}`);
    const reports: VolumeReport[] = [];
    for (const name of [...volumes].slice(0, limits.reportedVolumes).sort()) {
      const report = await this.#reportInTime(name, used.get(name));
      if (report) reports.push(report);
    }
    this.#listed = reports;
    return limitFolders(reports);
  }

  async measure({ folders, name }: VolumeReport): Promise<number> {
    const { measureData } = await import('./linux/data-size.ts');
    return measureData(folders ?? [await this.files.locate(name)]);
  }

  isAnyHung(): boolean {
    const limitMs = performance.now() - limits.hostFolderTimeoutMs;
    return this.#probe.isHanging || [...this.#statsSinceMs.values()].some((ms) => ms < limitMs);
  }

  /**
   * Enforces volumes/hang-stays-local. A call that hangs blocks one of Node's four I/O threads, so
   * while one report is overdue, all volumes keep their previous reports.
   */
  async #reportInTime(name: string, used: UsedVolume | undefined): Promise<VolumeReport | null> {
    const reportAs = (state: VolumeReport['state']) => (used ? { name, id: used.id, state } : null);
    const assume = () => {
      const previous = this.#listed.find((one) => one.name === name);
      const isCurrent =
        previous && (!used || (used.id === previous.id && previous.state !== 'found'));
      return isCurrent ? previous : reportAs('present');
    };
    const report = () =>
      this.#run(name, () => this.#report(name, used)).catch(() => reportAs('missing'));
    if (isHostFolders(name)) return await report(); // the probe has its own timeout
    if (this.#overdueReports > 0 || this.files.isReplacing(name)) return assume();
    return await new Promise((resolve) => {
      let isOverdue = false;
      const timer = setTimeout(() => {
        isOverdue = true;
        this.#overdueReports += 1;
        resolve(assume());
      }, limits.hostFolderTimeoutMs);
      void report().then((found) => {
        clearTimeout(timer);
        if (isOverdue) this.#overdueReports -= 1;
        resolve(found);
      });
    });
  }

  remove(owner: string, name: string): Promise<void> {
    return this.#run(`${owner}/${name}`, async (volume) => {
      await discardFill(join(this.#directory, volume));
      await removeData(join(this.#directory, volume));
      for (const mark of [SEEDED_MARK, SHARED_MARK])
        await this.#storeOf(volume).remove(name + mark);
      await this.#storeOf(volume).remove(idFileOf(volume));
      await this.#used.set(volume, undefined);
    });
  }

  /** Runs `action` in the queue of a volume, such as `db/data`. Rejects with a CodedError. */
  async #run<T>(volume: string, action: (volume: string) => Promise<T>): Promise<T> {
    try {
      return await this.#queue.run(volume, () => action(volume));
    } catch (error) {
      throw error instanceof CodedError ? error : fileFailure(error, `volume ${volume}`);
    }
  }

  /** Whether the volume has to be created. Rejects with `volume_missing`. */
  async #isNew(declared: VolumeReference, assignment: Assignment): Promise<boolean> {
    const { id, knownVolumes = [], service } = assignment;
    const nameOf = (one: VolumeReference) => fullVolumeName(volumeOwner(id, service), one);
    const volume = nameOf(declared);
    const used = (await this.#used.read()).get(volume);
    const known = knownVolumes.filter((one) => nameOf(one) === volume);
    const verdict = checkVolume(await this.#inspect(volume, used), used?.id ?? null, known);
    if (verdict.action !== 'wait') return verdict.action === 'create';
    const problem = `volumes/${volume} in the data directory ${verdict.problem}`;
    throw new CodedError('volume_missing', `${problem}; ${describeRemedy(service, declared)}`);
  }

  /**
   * Rejects with `volume_missing` if a host folder that the service has used has lost its files, or
   * if the start would create a folder that another service has lost
   * (volumes/no-substitute-host-folder).
   */
  async #requireHostFolders(assignment: Assignment): Promise<void> {
    const { id, service, spec } = assignment;
    const [writable, creatable] = [writableFoldersOf(spec), creatableFoldersOf(spec)];
    if (writable.length + creatable.length === 0) return;
    const own = `${volumeOwner(id, service)}/${HOST_FOLDERS}`;
    const all = await this.#used.read();
    const used = all.get(own);
    if (used && isLossAccepted(used, assignment)) return;
    const empty =
      !used && expectsHostFolders(assignment) && (await this.#findFolderWithoutFiles(writable));
    if (empty) {
      const wayOut = describeRemedy(service, { name: HOST_FOLDERS });
      throw new CodedError('volume_missing', `${empty} has no files on this machine; ${wayOut}`);
    }
    const absent: string[] = [];
    for (const path of creatable)
      if ((await this.#probe.inspect(path)).content === 'absent') absent.push(path);
    const checks = [...all].map(([volume, { folders = [] }]) => ({
      volume,
      paths: folders.filter((path) => absent.some((one) => overlaps(one, path))),
    }));
    for (const { paths, volume } of [{ volume: own, paths: writable }, ...checks]) {
      if (paths.length === 0) continue;
      const [problem] = await this.#run(volume, () => this.#inspectHostFolders(volume, paths));
      if (problem === undefined) continue;
      const wayOut = describeRemedy(splitLevel(dirname(volume)).name, { name: HOST_FOLDERS });
      throw new CodedError('volume_missing', `${problem}; ${wayOut}`);
    }
  }

  /** Records where the watched folders among `paths` have files, and returns their problems. */
  async #inspectHostFolders(volume: string, paths: readonly string[]): Promise<string[]> {
    const used = (await this.#used.read()).get(volume);
    if (!used?.watched) return [];
    const problems: string[] = [];
    const watched = [...used.watched];
    for (const [at, { filesAt: before, ...folder }] of watched.entries()) {
      const { mustExist, path } = folder;
      if (!paths.includes(path)) continue;
      const disk = await this.#probe.inspect(path);
      const { filesAt, problem } = checkHostFolder(disk, before, mustExist);
      watched[at] = filesAt ? { ...folder, filesAt } : folder;
      if (problem !== null) problems.push(`${path} ${problem}`);
    }
    await this.#used.set(volume, { ...used, watched });
    return problems;
  }

  async #reportHostFolders(name: string): Promise<VolumeReport | null> {
    const { folders, id } = (await this.#used.read()).get(name) ?? {};
    if (!folders || !id) return null;
    const problems = await this.#inspectHostFolders(name, folders);
    return { name, id, state: problems.length > 0 ? 'missing' : 'present', folders };
  }

  /**
   * Builds the report on one volume. Returns null for an unused folder without data, such as one
   * left by a failed start.
   */
  async #report(name: string, used: UsedVolume | undefined): Promise<VolumeReport | null> {
    if (isHostFolders(name)) return await this.#reportHostFolders(name);
    const { folder, id } = await this.#inspect(name, used);
    if (used) {
      const isPresent = folder === 'present' && id === used.id;
      return { name, id: used.id, state: isPresent ? 'present' : 'missing' };
    }
    if (folder === 'absent' || !(await hasFiles(join(this.#directory, name)))) return null;
    return { name, id: id ?? (await this.#writeId(name)), state: 'found' };
  }

  async #inspect(volume: string, used: UsedVolume | undefined): Promise<VolumeOnDisk> {
    const path = join(this.#directory, volume);
    const id = await this.#readId(volume);
    this.#statsSinceMs.set(volume, performance.now());
    const inode = await inodeOf(path).finally(() => this.#statsSinceMs.delete(volume));
    if (inode === null) return { id, folder: 'absent' };
    // A program may empty its own folder, so the contents matter only if the inode has changed.
    if (used === undefined || used.inode === inode) return { id, folder: 'present' };
    if (!(await hasFiles(path))) return { id, folder: 'replaced' };
    const now = await findLocation(path);
    const idAt = await findLocation(join(dirname(path), idFileOf(volume)));
    const isOther = used.location && now && idAt && isOtherVolumeFolder(used.location, now, idAt);
    return { id, folder: isOther ? 'other' : 'present' };
  }

  async #create(volume: string, { accessFromImage }: DeclaredVolume): Promise<void> {
    const folder = join(this.#directory, volume);
    await this.#writeId(volume); // also creates the parents of the folder
    // The user of a container is unknown, and only root can create a folder as Docker does.
    const mode = accessFromImage && process.getuid?.() === 0 ? 0o755 : 0o777;
    if (await makeFolder(folder)) await chmod(folder, mode);
    const parent = await open(dirname(folder), 'r');
    await parent.sync().finally(() => parent.close());
  }

  /** Enforces volumes/seed-once. A volume that replaces a lost one has a new id, and is seeded. */
  async #seed(
    volume: string,
    { files, source }: PlacedSeed,
    mayBeMounted: boolean,
    isForContainer: boolean,
  ): Promise<void> {
    const mark = basename(volume) + SEEDED_MARK;
    const id = await this.#readId(volume);
    if (id === (await this.#readId(volume, mark))) return;
    const write = async (draft: string) => {
      // The user of a container is unknown, so files without a mode are writable for all users.
      // Only root can give a folder away, and a process runs as a user that no seed can know.
      const keepsFolderAccess = isForContainer && process.getuid?.() === 0;
      const access = { fileMode: 0o777, folders: { mode: 0o777 }, keepsFolderAccess };
      await copyFiles(draft, files, { ...access, sourceOf: ({ path }) => join(source, path) });
      return files.length > 0;
    };
    if (!(await fillFolder(join(this.#directory, volume), { mayBeMounted, write })))
      throw new CodedError(
        'runtime_failed',
        `volumes/${volume} in the data directory is not a plain folder, so it cannot be seeded; copy the files there yourself, or remove seed`,
      );
    // A full disk must not stop an instance whose volume has its files. The next start retries.
    await this.#storeOf(volume)
      .write(mark, Buffer.from(`${id}\n`))
      .catch(() => undefined);
  }

  async #markShared(volume: string): Promise<void> {
    const [store, mark] = [this.#storeOf(volume), basename(volume) + SHARED_MARK];
    if (!(await store.read(mark))) await store.write(mark, new Uint8Array());
  }

  async #readId(volume: string, file = idFileOf(volume)): Promise<string | null> {
    const content = await this.#storeOf(volume).read(file);
    const id = Buffer.from(content ?? [])
      .toString()
      .trim();
    return VOLUME_ID_PATTERN.test(id) ? id : null;
  }

  async #writeId(volume: string, id = createId()): Promise<string> {
    await this.#storeOf(volume).write(idFileOf(volume), Buffer.from(`${id}\n`));
    return id;
  }

  #storeOf(volume: string): Store {
    return this.#openStore(join(this.#directory, dirname(volume)));
  }
}

function isLossAccepted(used: UsedVolume, { knownVolumes = [] }: Assignment): boolean {
  return knownVolumes.some(({ id, isLost }) => isLost && id === used.id);
}

function createId(): string {
  return randomBytes(8).toString('hex');
}

function idFileOf(volume: string): string {
  return `${basename(volume)}.id`;
}

function namesIn(directory: string): Promise<readonly string[]> {
  return readdir(directory).catch(() => []);
}

/**
 * Returns a folder's identity, or null if the path is not a folder. It combines the inode number
 * with the creation time, because file systems reuse inode numbers.
 */
async function inodeOf(path: string): Promise<string | null> {
  try {
    const found = await stat(path, { bigint: true });
    return found.isDirectory() ? `${found.ino}-${found.birthtimeNs}` : null;
  } catch (error) {
    if (ioErrorCode(error) !== 'ENOENT') throw error;
    return null;
  }
}

/** Returns false if the folder already existed. */
async function makeFolder(path: string): Promise<boolean> {
  try {
    await mkdir(path);
    return true;
  } catch (error) {
    if (ioErrorCode(error) !== 'EEXIST') throw error;
    return false;
  }
}

/**
 * Deletes a volume's folder and its data. A mount point or a link to another disk is only emptied,
 * and stays for the next volume.
 */
async function removeData(folder: string): Promise<void> {
  if ((await inodeOf(folder)) === null) return;
  await emptyFolder(folder);
  try {
    await rmdir(folder);
  } catch (error) {
    if (ioErrorCode(error) !== 'EBUSY' && ioErrorCode(error) !== 'ENOTDIR') throw error;
    await chmod(folder, 0o777);
  }
}
