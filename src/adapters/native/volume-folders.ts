/**
 * Keeps volumes as folders in the data directory of a node: `volumes/SERVICE/VOLUME`, with the id
 * in `VOLUME.id` beside it (ADR 0057). The service's folder protects them, because only the
 * instance that uses them can traverse it.
 */
import { randomBytes } from 'node:crypto';
import { chmod, mkdir, open, readdir, rmdir, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { KeyedQueue } from '../../async/keyed-queue.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import {
  describeRemedy,
  limitFolders,
  VOLUME_ID_PATTERN,
  type VolumeReport,
} from '../../core/model/messages/volume-ids.ts';
import { writableFoldersOf } from '../../core/model/spec/host-folders.ts';
import {
  HOST_FOLDERS,
  IMAGE_VOLUMES,
  isHostFolders,
  VOLUME_PATTERN,
  volumeOwner,
} from '../../core/model/spec/volume.ts';
import { hasFiles } from '../../io/has-files.ts';
import type { Store } from '../../ports/store.ts';
import type { PlacedVolume, VolumeFolders } from '../../ports/volume-folders.ts';
import {
  checkHostFolder,
  isOtherVolumeFolder,
} from '../../services/volumes/core/host-folder-check.ts';
import { checkVolume, type VolumeOnDisk } from '../../services/volumes/core/volume-check.ts';
import { findLocation, HostFolderProbe } from './host-folder-probe.ts';
import { fileFailure, ioErrorCode } from './io-errors.ts';
import { VolumeKinds } from './linux/volume-kinds.ts';
import { emptyFolder } from './remove-folder.ts';
import { type UsedVolume, UsedVolumes } from './used-volumes.ts';

export class FileVolumeFolders implements VolumeFolders {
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
  }

  async check(assignment: Assignment): Promise<void> {
    const { id, service, spec } = assignment;
    await this.#requireData(assignment);
    if (spec.volumes.length === 0) return;
    await this.#run(volumeOwner(id, service), async (owner) =>
      this.#kinds.checkUpdate(join(this.#directory, owner), spec.runtime),
    );
  }

  /** Rejects with `volume_missing` if a previously used volume or host folder is gone. */
  async #requireData(assignment: Assignment): Promise<void> {
    const owner = volumeOwner(assignment.id, assignment.service);
    for (const { name } of assignment.spec.volumes)
      await this.#run(`${owner}/${name}`, (volume) => this.#isNew(volume, assignment));
    if (writableFoldersOf(assignment.spec).length === 0) return;
    await this.#run(`${owner}/${HOST_FOLDERS}`, (volume) =>
      this.#requireHostFolders(volume, assignment),
    );
  }

  async place(assignment: Assignment): Promise<readonly PlacedVolume[]> {
    const owner = volumeOwner(assignment.id, assignment.service);
    // Check all volumes first, so that nothing is created where a disk has yet to be mounted.
    await this.#requireData(assignment);
    const folder = join(this.#directory, owner);
    const { runtime } = assignment.spec;
    const placed: PlacedVolume[] = [];
    for (const { name, path } of assignment.spec.volumes) {
      await this.#run(`${owner}/${name}`, async (volume) => {
        this.#kinds.checkStart(folder, runtime);
        if (await this.#isNew(volume, assignment)) await this.#create(volume);
        this.#kinds.record(folder, runtime);
        await chmod(this.#directory, 0o711);
        await chmod(folder, 0o700);
        // A later version that runs as a process may traverse `folder` while a replica of this
        // version is still running.
        if (name === IMAGE_VOLUMES) await chmod(join(folder, name), 0o700);
      });
      placed.push({ path, source: join(folder, name) });
    }
    return placed;
  }

  async markUsed(assignment: Assignment): Promise<void> {
    const { id: instance, service, spec } = assignment;
    for (const { name } of spec.volumes)
      await this.#run(`${volumeOwner(instance, service)}/${name}`, async (volume) => {
        // A container of the same service may have replaced the record before the process started.
        if (spec.runtime !== 'container')
          this.#kinds.record(join(this.#directory, dirname(volume)), spec.runtime);
        const id = await this.#readId(volume);
        const inode = await inodeOf(join(this.#directory, volume));
        if (id === null || inode === null) return;
        const location = await findLocation(join(this.#directory, volume));
        await this.#used.set(volume, location ? { id, inode, location } : { id, inode });
      }).catch(() => undefined); // the disk fails; the next start marks the volume
    const folders = writableFoldersOf(spec);
    if (folders.length === 0) return;
    await this.#run(`${volumeOwner(instance, service)}/${HOST_FOLDERS}`, async (volume) => {
      const used = (await this.#used.read()).get(volume);
      const all = [...new Set([...folders, ...(used?.folders ?? [])])].slice(0, limits.mounts);
      const kept = used && !isLossAccepted(used, assignment) ? used : undefined;
      const watched = [...new Set(folders)].map(
        (path) => kept?.watched?.find((one) => one.path === path) ?? { path },
      );
      await this.#used.set(volume, {
        id: kept?.id ?? createId(),
        inode: '',
        folders: all,
        watched,
      });
    }).catch(() => undefined);
  }

  async list(): Promise<readonly VolumeReport[]> {
    await this.#used.save();
    const used = await this.#used.read().catch(() => new Map<string, UsedVolume>());
    const volumes = new Set(used.keys());
    for (const owner of await namesIn(this.#directory))
      for (const name of await namesIn(join(this.#directory, owner)))
        if (VOLUME_PATTERN.test(`${owner}/${name}`)) volumes.add(`${owner}/${name}`);
    const reports: VolumeReport[] = [];
    for (const name of [...volumes].slice(0, limits.reportedVolumes).sort()) {
      const report = await this.#run(name, () => this.#report(name, used.get(name))).catch(() => {
        const id = used.get(name)?.id;
        return id === undefined ? null : ({ name, id, state: 'missing' } as const);
      });
      if (report) reports.push(report);
    }
    return limitFolders(reports);
  }

  remove(owner: string, name: string): Promise<void> {
    return this.#run(`${owner}/${name}`, async (volume) => {
      await removeData(join(this.#directory, volume));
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
  async #isNew(volume: string, { knownVolumes = [], service }: Assignment): Promise<boolean> {
    const name = basename(volume);
    const used = (await this.#used.read()).get(volume);
    const known = knownVolumes.filter((one) => one.name === name);
    const verdict = checkVolume(await this.#inspect(volume, used), used?.id ?? null, known);
    if (verdict.action !== 'wait') return verdict.action === 'create';
    const problem = `volumes/${volume} in the data directory ${verdict.problem}`;
    throw new CodedError('volume_missing', `${problem}; ${describeRemedy(service, name)}`);
  }

  /**
   * Rejects with `volume_missing` if a host folder that the service has used has lost its files
   * (volumes/no-substitute-host-folder).
   */
  async #requireHostFolders(volume: string, assignment: Assignment): Promise<void> {
    const used = (await this.#used.read()).get(volume);
    if (!used || isLossAccepted(used, assignment)) return;
    const [problem] = await this.#inspectHostFolders(volume, writableFoldersOf(assignment.spec));
    if (problem === undefined) return;
    const wayOut = describeRemedy(assignment.service, HOST_FOLDERS);
    throw new CodedError('volume_missing', `${problem}; ${wayOut}`);
  }

  /** Records where the watched folders among `paths` have files, and returns their problems. */
  async #inspectHostFolders(volume: string, paths: readonly string[]): Promise<string[]> {
    const used = (await this.#used.read()).get(volume);
    if (!used?.watched) return [];
    const problems: string[] = [];
    const watched = [...used.watched];
    for (const [at, { filesAt: before, path }] of watched.entries()) {
      if (!paths.includes(path)) continue;
      const { filesAt, problem } = checkHostFolder(await this.#probe.inspect(path), before);
      watched[at] = filesAt ? { path, filesAt } : { path };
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
    const inode = await inodeOf(path);
    if (inode === null) return { id, folder: 'absent' };
    // A program may empty its own folder, so the contents matter only if the inode has changed.
    if (used === undefined || used.inode === inode) return { id, folder: 'present' };
    if (!(await hasFiles(path))) return { id, folder: 'replaced' };
    const now = await findLocation(path);
    const idAt = await findLocation(join(dirname(path), idFileOf(volume)));
    const isOther = used.location && now && idAt && isOtherVolumeFolder(used.location, now, idAt);
    return { id, folder: isOther ? 'other' : 'present' };
  }

  async #create(volume: string): Promise<void> {
    const folder = join(this.#directory, volume);
    await this.#writeId(volume); // also creates the parents of the folder
    if (await makeFolder(folder)) await chmod(folder, 0o777); // the user of a container is unknown
    const parent = await open(dirname(folder), 'r');
    await parent.sync().finally(() => parent.close());
  }

  async #readId(volume: string): Promise<string | null> {
    const content = await this.#storeOf(volume).read(idFileOf(volume));
    const id = Buffer.from(content ?? [])
      .toString()
      .trim();
    return VOLUME_ID_PATTERN.test(id) ? id : null;
  }

  async #writeId(volume: string): Promise<string> {
    const id = createId();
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
