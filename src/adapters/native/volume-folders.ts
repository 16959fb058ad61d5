/**
 * Keeps volumes as folders in the data directory of a node: `volumes/OWNER/VOLUME`, with the id
 * in `VOLUME.id` beside it (ADR 0030). The owner's folder protects them, because only the
 * instance that uses them can traverse it.
 *
 *  - volumes/seed-once: No instance starts with a part of a seed. A volume that has been seeded, or
 *    that had files when it met its seed, is never seeded again.
 *  - volumes/hang-stays-local: A volume whose file system hangs delays only its own instances.
 */

import { type Dirent, existsSync } from 'node:fs';
import { chmod, mkdir, open, readdir, rename, rmdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { KeyedQueue } from '../../async/keyed-queue.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import {
  describeRemedy,
  type KnownVolume,
  limitFolders,
  VOLUME_ID_PATTERN,
  type VolumeReport,
} from '../../core/model/messages/volume-ids.ts';
import type { RuntimeName } from '../../core/model/spec/service.ts';
import {
  type DeclaredVolume,
  fullVolumeName,
  HOST_FOLDERS,
  IMAGE_VOLUMES,
  isHostFolders,
  isImageVolumes,
  isShared,
  SHARED_MARK,
  sharesSockets,
  VOLUME_PATTERN,
  type VolumeReference,
  volumeOwner,
} from '../../core/model/spec/volume.ts';
import {
  type DataMount,
  dataUserOf,
  foldersWrittenBy,
  listDataMounts,
} from '../../data/core/application-data.ts';
import { isOtherVolumeFolder } from '../../data/core/host-folder-check.ts';
import {
  checkVolume,
  describeEmptyStart,
  listMeantData,
  type VolumeOnDisk,
} from '../../data/core/volume-check.ts';
import { copyFiles } from '../../io/copy-files.ts';
import { discardFill, fillFolder, finishFill } from '../../io/fill-folder.ts';
import { hasFiles } from '../../io/has-files.ts';
import { emptyFolder } from '../../io/remove-folder.ts';
import { syncFolder } from '../../io/replace-file.ts';
import type { Store } from '../../ports/store.ts';
import type {
  DataAssignment,
  PlacedSeed,
  PlacedVolume,
  VolumeFolders,
  VolumeReplacement,
} from '../../ports/volume-folders.ts';
import { hasImageData, listImagePaths } from '../shared/containers/image-volumes.ts';
import { fileFailure, ioErrorCode } from '../shared/linux/io-errors.ts';
import { makePrivate } from '../shared/linux/private-folder.ts';
import { findLocation } from './host-folder-probe.ts';
import { HostFolders } from './host-folders.ts';
import { VolumeKinds } from './linux/volume-kinds.ts';
import {
  createVolumeId,
  inodeOf,
  reportPaths,
  type UsedVolume,
  UsedVolumes,
} from './used-volumes.ts';
import { DraftedVolumeFiles } from './volume-files.ts';

/** The extension of a file beside a volume, with the id that the volume had when it was seeded. */
const SEEDED_MARK = '.seeded';

/** The data that a volume takes over: its current name, such as `db/data`, and its id. */
interface Adoption {
  readonly from: string;
  readonly id: string;
}

export class FileVolumeFolders implements VolumeFolders {
  readonly files: DraftedVolumeFiles;
  readonly #directory: string;
  readonly #openStore: (directory: string) => Store;
  readonly #used: UsedVolumes;
  readonly #kinds: VolumeKinds;
  readonly #hostFolders: HostFolders;
  /** The volumes that each running program may write to. */
  readonly #watched = new Map<string, readonly string[]>();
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
    this.#hostFolders = new HostFolders(this.#used);
    this.files = new DraftedVolumeFiles(this.#directory, (plan) => this.#markReplaced(plan));
  }

  async check(assignment: DataAssignment): Promise<void> {
    const { id, service, spec } = assignment;
    await this.#requireData(assignment);
    const volumes = spec.volumes.map((one) => fullVolumeName(volumeOwner(id, service), one));
    for (const owner of new Set(volumes.map((volume) => dirname(volume))))
      await this.#run(owner, async () =>
        this.#kinds.checkUpdate(join(this.#directory, owner), spec.runtime, sharesSockets(spec)),
      );
  }

  /** Rejects with `volume_missing` if data is gone, or if new storage may not be what is meant. */
  async #requireData(assignment: DataAssignment): Promise<void> {
    const { id, imagePaths = [], knownVolumes, service, spec } = assignment;
    const owner = volumeOwner(id, service);
    await this.files.requireFinished(assignment);
    const mounts = listDataMounts(owner, spec);
    const fresh: DataMount[] = [];
    for (const declared of spec.volumes) {
      const name = fullVolumeName(owner, declared);
      if (await this.#findAdopted(declared, assignment)) continue;
      await this.#run(name, () => this.#isNew(declared, assignment));
      if (declared.name === IMAGE_VOLUMES) {
        for (const path of imagePaths)
          if (!(await hasImageData(join(this.#directory, name), path))) fresh.push({ name, path });
      } else if (!declared.readOnly && (await this.#isUnused(name)))
        fresh.push(...mounts.filter((mount) => mount.name === name));
    }
    fresh.push(...(await this.#hostFolders.requireData(assignment)));
    for (const mount of fresh)
      for (const meant of listMeantData(mount, knownVolumes))
        if (await this.#wouldBeLeftBehind(meant, mount, assignment))
          throw new CodedError('volume_missing', describeEmptyStart(service, mount, meant));
  }

  /** A folder that a failed start has left is as new as none. */
  async #isUnused(volume: string): Promise<boolean> {
    const used = await this.#used.read();
    return !used.has(volume) && !(await hasFiles(join(this.#directory, volume)));
  }

  /** Whether `meant` may have files that the instance would not see at the path of `mount`. */
  async #wouldBeLeftBehind(
    meant: KnownVolume,
    mount: DataMount,
    { id, service, spec }: Assignment,
  ): Promise<boolean> {
    const owner = volumeOwner(id, service);
    const volume = fullVolumeName(owner, meant);
    const used = (await this.#used.read()).get(volume);
    if (meant.folder !== undefined) return this.#hostFolders.mayHaveData(volume, meant.folder);
    if (used?.id !== meant.id) return true; // it is on another machine
    // The runtime moves files between a service's own volumes and its image's `VOLUME`s
    // (docker/move-before-start).
    const declared = (name: string) =>
      spec.volumes.find((one) => fullVolumeName(owner, one) === name);
    const isOwn = dirname(volume) === owner && dirname(mount.name) === owner;
    const folder = join(this.#directory, volume);
    if (isImageVolumes(volume)) {
      const { owner: sharedBy, subpath } = declared(mount.name) ?? { owner };
      return !(isOwn && !sharedBy && !subpath) && hasImageData(folder, mount.path);
    }
    const isMovable = !declared(volume) && !existsSync(folder + SHARED_MARK);
    const isMoved = isOwn && isImageVolumes(mount.name) && isMovable;
    if (isMoved) return false;
    const disk = await this.#run(volume, () => this.#inspect(volume));
    return disk.folder !== 'present' || hasFiles(folder);
  }

  /** The data that a person has given to this volume, while it still has its other name. */
  async #findAdopted(declared: VolumeReference, assignment: Assignment): Promise<Adoption | null> {
    const nameOf = (one: VolumeReference) =>
      fullVolumeName(volumeOwner(assignment.id, assignment.service), one);
    const used = await this.#used.read();
    for (const { from: reference, id, ...volume } of assignment.knownVolumes ?? []) {
      const from = reference && nameOf(volume) === nameOf(declared) && nameOf(reference);
      if (from && (used.get(from)?.id ?? (await this.#readId(from))) === id) return { from, id };
    }
    return null;
  }

  /** Each step can be repeated, and the earlier name keeps its id until the last one. */
  async #adopt({ from, id }: Adoption, volume: string, runtime: RuntimeName): Promise<void> {
    const [source, target] = [join(this.#directory, from), join(this.#directory, volume)];
    if ([...this.#watched.values()].some((volumes) => volumes.includes(from)))
      throw new CodedError('conflict', `volume ${from} is still in use`);
    if (existsSync(source)) {
      if (await hasFiles(target))
        throw new CodedError('volume_missing', `${volume} has files, so it cannot adopt ${from}`);
      this.#kinds.checkStart(dirname(source), runtime);
      await this.#writeId(volume, id); // also creates the parents of the folder
      await rename(source, target);
      for (const folder of [target, source]) await syncFolder(dirname(folder));
    } else if ((await this.#readId(volume)) !== id)
      throw new CodedError('volume_missing', `volumes/${from} in the data directory is gone`);
    for (const mark of [SEEDED_MARK, SHARED_MARK])
      if (existsSync(source + mark)) await rename(source + mark, target + mark);
    const used = (await this.#used.read()).get(from);
    await this.#used.set(volume, used && { ...used, paths: undefined });
    await this.#storeOf(from).remove(idFileOf(from));
    await this.#used.set(from, undefined);
  }

  async place(
    assignment: DataAssignment,
    seeds: readonly PlacedSeed[] = [],
    isBorrowed = false,
  ): Promise<readonly PlacedVolume[]> {
    const service = volumeOwner(assignment.id, assignment.service);
    // Check all volumes first, so that nothing is created where a disk has yet to be mounted.
    await this.#requireData(assignment);
    const { runtime } = assignment.spec;
    if (sharesSockets(assignment.spec))
      await this.#run(service, async () => this.#kinds.recordSharing(this.#directory));
    await this.#hostFolders.noteStart(assignment);
    const placed: PlacedVolume[] = [];
    for (const declared of assignment.spec.volumes) {
      const { name, path } = declared;
      const volume = fullVolumeName(service, declared);
      const source = join(this.#directory, volume);
      const adopted = await this.#findAdopted(declared, assignment);
      if (adopted) await this.#run(adopted.from, () => this.#adopt(adopted, volume, runtime));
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

  async markUsed(assignment: DataAssignment): Promise<void> {
    const { id, service, spec } = assignment;
    for (const declared of spec.volumes)
      await this.#run(fullVolumeName(volumeOwner(id, service), declared), async (volume) => {
        // A container of the same service may have replaced the record before the process started.
        if (spec.runtime !== 'container')
          this.#kinds.record(join(this.#directory, dirname(volume)), spec.runtime);
        await this.#recordUse(volume);
      }).catch(() => undefined); // the disk fails; the next start marks the volume
    await this.resume(assignment);
  }

  async resume(assignment: DataAssignment): Promise<void> {
    const { id, imagePaths, spec } = assignment;
    const user = dataUserOf(assignment);
    this.watch(id, foldersWrittenBy([user]).volumes);
    const mounts = listDataMounts(user.owner, spec).filter(({ folders }) => !folders);
    for (const volume of new Set(mounts.map(({ name }) => name))) {
      const own = mounts.filter(({ name }) => name === volume);
      const paths = isImageVolumes(volume) ? [...(imagePaths ?? [])] : own.map(({ path }) => path);
      const used = (await this.#used.read().catch(() => undefined))?.get(volume);
      if (!used) continue;
      const others = Object.entries(used.paths ?? {}).filter(([owner]) => owner !== user.owner);
      await this.#used.set(volume, {
        ...used,
        paths: Object.fromEntries([[user.owner, paths], ...others.slice(0, limits.dataPaths)]),
        isCache: own.every(({ isDisposable }) => isDisposable) || undefined,
      });
    }
    await this.#hostFolders.markUsed(assignment).catch(() => undefined);
  }

  watch(id: string, volumes: readonly string[]): void {
    this.#watched.set(id, volumes);
  }

  async markUnused(id: string): Promise<void> {
    const volumes = this.#watched.get(id) ?? [];
    this.#watched.delete(id);
    // All are queued at once, so that the next start cannot overtake them.
    const looks = volumes.map((volume) => this.#run(volume, () => this.#inspect(volume, true)));
    await Promise.allSettled(looks);
  }

  async #recordUse(volume: string): Promise<void> {
    const id = await this.#readId(volume);
    const inode = await inodeOf(join(this.#directory, volume));
    if (id === null || inode === null) return;
    const location = await findLocation(join(this.#directory, volume));
    const before = (await this.#used.read()).get(volume);
    await this.#used.set(volume, { ...(before?.id === id && before), id, inode, location });
  }

  /** Accepts the new folders as the data of their volumes, even if the old ones were missing. */
  async #markReplaced(plan: VolumeReplacement): Promise<void> {
    const all = await this.#used.read();
    for (const volume of plan.volumes)
      await this.#run(volume, async () => {
        await discardFill(join(this.#directory, volume));
        const used = all.get(volume);
        const id = await this.#writeId(volume, used?.id);
        if (plan.seeded?.includes(volume))
          await this.#storeOf(volume).write(basename(volume) + SEEDED_MARK, Buffer.from(`${id}\n`));
        // The new data may be empty.
        if (used?.content === 'files')
          await this.#used.set(volume, { ...used, content: undefined });
        await this.#recordUse(volume);
      });
    await this.#hostFolders.markReplaced(plan);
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
      // The probe of host folders has its own timeout.
      if (isHostFolders(name)) reports.push(...(await this.#hostFolders.report(name)));
      else reports.push(...[await this.#reportInTime(name)].filter((one) => one !== null));
    }
    this.#listed = reports;
    return limitFolders(reports.slice(0, limits.reportedVolumes));
  }

  async measure({ folders, name }: VolumeReport): Promise<number> {
    const { measureData } = await import('./linux/data-size.ts');
    return measureData(folders ?? [await this.files.locate(name)]);
  }

  isAnyHung(): boolean {
    const limitMs = performance.now() - limits.hostFolderTimeoutMs;
    return (
      this.#hostFolders.probe.isHanging ||
      [...this.#statsSinceMs.values()].some((ms) => ms < limitMs)
    );
  }

  /**
   * Enforces volumes/hang-stays-local. A call that hangs blocks one of Node's four I/O threads, so
   * while one report is overdue, all volumes keep their previous reports.
   */
  async #reportInTime(name: string): Promise<VolumeReport | null> {
    const used = (await this.#used.read().catch(() => undefined))?.get(name);
    const reportAs = (state: VolumeReport['state']) => (used ? { name, id: used.id, state } : null);
    const assume = () => {
      const previous = this.#listed.find((one) => one.name === name);
      const isCurrent =
        previous && (!used || (used.id === previous.id && previous.state !== 'found'));
      return isCurrent ? previous : reportAs('present');
    };
    const report = () => this.#run(name, () => this.#report(name)).catch(() => reportAs('missing'));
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
    if (name === HOST_FOLDERS) return this.#hostFolders.forget(`${owner}/${name}`);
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
  async #isNew(declared: DeclaredVolume, assignment: Assignment): Promise<boolean> {
    const { id, knownVolumes = [], service } = assignment;
    const nameOf = (one: VolumeReference) => fullVolumeName(volumeOwner(id, service), one);
    const volume = nameOf(declared);
    const used = (await this.#used.read()).get(volume);
    const known = knownVolumes.filter((one) => nameOf(one) === volume && !one.paths);
    const verdict = checkVolume(await this.#inspect(volume), used?.id ?? null, known);
    if (verdict.action !== 'wait' || declared.cache) return verdict.action !== 'use';
    const problem = `volumes/${volume} in the data directory ${verdict.problem}`;
    const remedy = describeRemedy(fullVolumeName(service, declared));
    throw new CodedError('volume_missing', `${problem}; ${remedy}`);
  }

  /** Returns null for an unused folder without data, such as one left by a failed start. */
  async #report(name: string): Promise<VolumeReport | null> {
    const { folder, id } = await this.#inspect(name);
    const used = (await this.#used.read()).get(name);
    if (used) {
      const isPresent = folder === 'present' && id === used.id;
      if (!isPresent && used.isCache) return null;
      const isUnrecorded = isImageVolumes(name) && !used.paths;
      const unrecorded = isUnrecorded ? await listImagePaths(join(this.#directory, name)) : [];
      return {
        name,
        id: used.id,
        state: isPresent ? 'present' : 'missing',
        ...reportPaths([...Object.values(used.paths ?? {}).flat(), ...unrecorded]),
        ...(used.isCache && { isDisposable: true }),
      };
    }
    if (folder === 'absent' || !(await hasFiles(join(this.#directory, name)))) return null;
    return { name, id: id ?? (await this.#writeId(name)), state: 'found' };
  }

  /** Also records whether the volume has files. `wasInUse`: a program has had it until now. */
  async #inspect(volume: string, wasInUse = false): Promise<VolumeOnDisk> {
    const path = join(this.#directory, volume);
    const id = await this.#readId(volume);
    this.#statsSinceMs.set(volume, performance.now());
    const inode = await inodeOf(path).finally(() => this.#statsSinceMs.delete(volume));
    if (inode === null) return { id, folder: 'absent' };
    const used = (await this.#used.read()).get(volume);
    if (used === undefined) return { id, folder: 'present' };
    if (used.inode === inode) {
      const isEmptied = await this.#observeContent(volume, wasInUse);
      return { id, folder: isEmptied ? 'emptied' : 'present' };
    }
    if (!(await hasFiles(path))) return { id, folder: 'replaced' };
    const now = await findLocation(path);
    const idAt = await findLocation(join(dirname(path), idFileOf(volume)));
    const isOther = used.location && now && idAt && isOtherVolumeFolder(used.location, now, idAt);
    return { id, folder: isOther ? 'other' : 'present' };
  }

  /** Returns whether the volume has lost its files, although no program is known to empty it. */
  async #observeContent(volume: string, wasInUse: boolean): Promise<boolean> {
    const isEmpty = !(await hasFiles(join(this.#directory, volume)));
    const used = (await this.#used.read()).get(volume);
    if (!used || used.content === 'varying' || used.isCache) return false;
    if (!isEmpty && !used.content && (await hasFiles(join(this.#directory, volume), isLasting)))
      await this.#used.set(volume, { ...used, content: 'files' });
    if (!isEmpty || used.content === undefined) return false;
    // The files may have moved to the `VOLUME` of the image, from which a rollback takes them back.
    for (const path of Object.values(used.paths ?? {}).flat())
      if (await hasImageData(join(this.#directory, dirname(volume), IMAGE_VOLUMES), path))
        return false;
    if (!wasInUse && ![...this.#watched.values()].some((all) => all.includes(volume))) return true;
    await this.#used.set(volume, { ...used, content: 'varying' });
    return false;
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

  async #writeId(volume: string, id = createVolumeId()): Promise<string> {
    await this.#storeOf(volume).write(idFileOf(volume), Buffer.from(`${id}\n`));
    return id;
  }

  #storeOf(volume: string): Store {
    return this.#openStore(join(this.#directory, dirname(volume)));
  }
}

/** A program removes its sockets and lock files at a shutdown, which Tendril does not witness. */
function isLasting(entry: Dirent): boolean {
  return !entry.isSocket() && !entry.isFIFO() && !/\.(lock|pid|sock)$/.test(entry.name);
}

function idFileOf(volume: string): string {
  return `${basename(volume)}.id`;
}

function namesIn(directory: string): Promise<readonly string[]> {
  return readdir(directory).catch(() => []);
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
