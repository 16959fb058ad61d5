/**
 * Watches the writable host folders of a node's services (volumes/no-substitute-host-folder). A
 * service's folders share one entry of the node's list, and each has its own id and report.
 */
import { createHash } from 'node:crypto';
import { dirname } from 'node:path';
import { SerialQueue } from '../../async/serial-queue.ts';
import { splitLevel } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import {
  describeRemedy,
  isExpected,
  type KnownVolume,
  type VolumeReport,
} from '../../core/model/messages/volume-ids.ts';
import {
  creatableFoldersOf,
  overlaps,
  writableFoldersOf,
} from '../../core/model/spec/host-folders.ts';
import { HOST_FOLDERS, isHostFolders, volumeOwner } from '../../core/model/spec/volume.ts';
import { type DataMount, listDataMounts } from '../../data/core/application-data.ts';
import { checkHostFolder, isPersistent } from '../../data/core/host-folder-check.ts';
import type { VolumeReplacement } from '../../ports/volume-folders.ts';
import { HostFolderProbe } from './host-folder-probe.ts';
import {
  createVolumeId,
  reportPaths,
  type UsedVolume,
  type UsedVolumes,
  type WatchedFolder,
} from './used-volumes.ts';

/** How long the report says that a folder was empty at a start. */
const EMPTIED_SHOWN_MS = 86_400_000;

export class HostFolders {
  readonly probe = new HostFolderProbe();
  readonly #used: UsedVolumes;
  readonly #queue = new SerialQueue();

  constructor(used: UsedVolumes) {
    this.#used = used;
  }

  /**
   * Rejects with `volume_missing` if one of the instance's folders has lost its files, or if the
   * start would create a folder that another service has lost. Returns the mounts without any data.
   */
  async requireData(assignment: Assignment): Promise<DataMount[]> {
    const { knownVolumes = [], service, spec } = assignment;
    const own = nameOf(assignment);
    const missing = (problem: string, owner = service) =>
      new CodedError('volume_missing', `${problem}; ${describeRemedy(`${owner}/${HOST_FOLDERS}`)}`);
    const unused: DataMount[] = [];
    for (const mount of listDataMounts(dirname(own), spec)) {
      const [path] = mount.folders ?? [];
      if (path === undefined || mount.isDisposable) continue;
      const { folder, problem } = await this.#inspect(own, path);
      if (folder && isLossAccepted(folder, assignment)) continue;
      if (problem !== null) throw missing(`${path} ${problem}`);
      if (folder || (await this.#hasFiles(path))) continue;
      const isThis = (one: KnownVolume) =>
        one.name === HOST_FOLDERS && !one.owner && (one.folder ?? path) === path;
      if (knownVolumes.filter(isExpected).some(isThis))
        throw missing(`${path} has no files on this machine`);
      unused.push(mount);
    }
    const absent: string[] = [];
    for (const path of creatableFoldersOf(spec))
      if ((await this.probe.inspect(path)).content === 'absent') absent.push(path);
    for (const [volume, used] of absent.length > 0 ? await this.#used.read() : [])
      for (const folder of foldersOf(used)) {
        const { isCache, isFormer, path } = folder;
        if (isFormer || isCache || isLossAccepted(folder, assignment)) continue;
        if (!absent.some((one) => overlaps(one, path))) continue;
        const { problem } = await this.#inspect(volume, path);
        if (problem !== null) throw missing(`${path} ${problem}`, splitLevel(dirname(volume)).name);
      }
    return unused;
  }

  /** False only if the folder is known to be without files, and is not missing. */
  async mayHaveData(volume: string, path: string): Promise<boolean> {
    const { folder, problem } = await this.#inspect(volume, path);
    return !folder || problem !== null || this.#hasFiles(path);
  }

  /** A folder that cannot be inspected is assumed to have files. */
  async #hasFiles(path: string): Promise<boolean> {
    return !['absent', 'empty'].includes((await this.probe.inspect(path)).content);
  }

  /** Notes which folders the instance is about to find empty, although they have had files. */
  async noteStart(assignment: Assignment): Promise<void> {
    const paths = writableFoldersOf(assignment.spec);
    await this.#change(nameOf(assignment), (folder) =>
      paths.includes(folder.path) && folder.isEmptied && !isLossAccepted(folder, assignment)
        ? { ...folder, isEmptied: undefined, emptiedAtMs: Date.now() }
        : folder,
    );
  }

  /** Records the folders that an instance is using. Earlier ones stay, for a rollback. */
  markUsed(assignment: Assignment): Promise<void> {
    const volume = nameOf(assignment);
    const mounts = listDataMounts(dirname(volume), assignment.spec);
    return this.#queue.run(async () => {
      const used = (await this.#used.read()).get(volume);
      const before = foldersOf(used);
      const current: WatchedFolder[] = [];
      for (const path of new Set(writableFoldersOf(assignment.spec))) {
        const own = mounts.filter(({ folders }) => folders?.[0] === path);
        const kept = before.find((one) => one.path === path && !isLossAccepted(one, assignment));
        const isCreatable = creatableFoldersOf(assignment.spec).includes(path);
        const mustExist = isCreatable && isPersistent(await this.probe.inspect(path));
        current.push({
          ...(kept ?? { path, id: createVolumeId() }),
          mustExist: mustExist || undefined,
          isCache: own.every((one) => one.isDisposable) || undefined,
          isFormer: undefined,
          paths: own.map((one) => one.path),
        });
      }
      const former = before
        .filter(({ path }) => !current.some((one) => one.path === path))
        .map((folder) => ({ ...folder, isFormer: true as const }));
      if (used || current.length > 0) await this.#write(volume, [...current, ...former]);
    });
  }

  /** Accepts restored folders as the data of their services, even if the old ones were missing. */
  async markReplaced(plan: VolumeReplacement): Promise<void> {
    const { hostFolders, hostVolumes = [], omittedFolders = [] } = plan;
    const isReplaced = (folder: string) =>
      !omittedFolders.includes(folder) && hostFolders.some((path) => overlaps(path, folder));
    for (const volume of [...(await this.#used.read()).keys()].filter(isHostFolders))
      await this.#change(volume, (folder) => {
        const { id, isCache, isFormer, path, paths } = folder;
        return isReplaced(path) ? { id, isCache, isFormer, path, paths } : folder;
      });
    // A service keeps waiting for the folders that it still lacks, because they get no entry.
    for (const { folders, name } of hostVolumes)
      await this.#queue.run(async () => {
        const known = foldersOf((await this.#used.read()).get(name));
        const added: WatchedFolder[] = [];
        for (const path of folders.filter((one) => !known.some(({ path }) => path === one)))
          if (isReplaced(path) || (await this.probe.inspect(path)).content === 'files')
            added.push({ path, id: createVolumeId() });
        if (added.length > 0) await this.#write(name, [...added, ...known]);
      });
  }

  /** One report for each folder of a volume such as `db/host-folders`. */
  async report(name: string): Promise<VolumeReport[]> {
    const reports: VolumeReport[] = [];
    for (const { path } of foldersOf((await this.#used.read()).get(name))) {
      const { folder, problem } = await this.#inspect(name, path);
      if (!folder) continue;
      const { emptiedAtMs = Number.NaN, filesAt, hadFiles, id, isCache, isFormer } = folder;
      // A person may delete a folder that no service mounts any more.
      const hasData = isFormer ? filesAt && problem === null : filesAt || hadFiles || problem;
      const isDisposable = isCache || !hasData;
      reports.push({
        name,
        id,
        state: problem === null || isDisposable ? 'present' : 'missing',
        folders: [path],
        ...reportPaths(folder.paths),
        ...(isDisposable && { isDisposable: true }),
        ...(Math.abs(Date.now() - emptiedAtMs) < EMPTIED_SHOWN_MS && { wasEmptied: true }),
      });
    }
    return reports;
  }

  /** Records where the folder has files now. `folder` is undefined if the service never used it. */
  async #inspect(
    volume: string,
    path: string,
  ): Promise<{ folder: UsedFolder | undefined; problem: string | null }> {
    let found: UsedFolder | undefined;
    let problem: string | null = null;
    await this.#change(volume, async (folder) => {
      if (folder.path !== path) return folder;
      const disk = await this.probe.inspect(path);
      const { filesAt, ...verdict } = checkHostFolder(disk, folder.filesAt, folder.mustExist);
      const isEmptied = !filesAt && !folder.isCache && (folder.isEmptied || !!folder.filesAt);
      const hadFiles = folder.hadFiles || !!filesAt;
      found = { ...folder, filesAt, hadFiles: hadFiles || undefined };
      found.isEmptied = isEmptied || undefined;
      const isForeign = folder.isForeign && disk.content === 'files';
      problem = isForeign ? 'has files from when this machine had another name' : verdict.problem;
      return found;
    });
    return { folder: found, problem };
  }

  #change(
    volume: string,
    change: (folder: UsedFolder) => UsedFolder | Promise<UsedFolder>,
  ): Promise<void> {
    return this.#queue.run(async () => {
      const folders: UsedFolder[] = [];
      for (const folder of foldersOf((await this.#used.read()).get(volume)))
        folders.push(await change(folder));
      if (folders.length > 0) await this.#write(volume, folders);
    });
  }

  /** Forgets the folders of a service. Their files stay. */
  forget(volume: string): Promise<void> {
    return this.#queue.run(() => this.#used.set(volume, undefined));
  }

  async #write(volume: string, all: readonly WatchedFolder[]): Promise<void> {
    const id = (await this.#used.read()).get(volume)?.id ?? createVolumeId();
    const watched = all.slice(0, limits.mounts);
    const folders = watched.map(({ path }) => path);
    await this.#used.set(volume, { id, inode: '', folders, watched });
  }
}

type UsedFolder = WatchedFolder & { readonly id: string };

/** A folder without an id of its own derives one from its service's. */
function foldersOf(used: UsedVolume | undefined): UsedFolder[] {
  return (used?.folders ?? []).map((path) => {
    const folder = used?.watched?.find((one) => one.path === path) ?? { path, isFormer: true };
    const digest = () => createHash('sha256').update(`${used?.id} ${path}`).digest('hex');
    return { ...folder, id: folder.id ?? digest().slice(0, 16) };
  });
}

function nameOf({ id, service }: Assignment): string {
  return `${volumeOwner(id, service)}/${HOST_FOLDERS}`;
}

function isLossAccepted({ id }: UsedFolder, { knownVolumes = [] }: Assignment): boolean {
  return knownVolumes.some((known) => known.isLost && !known.paths && known.id === id);
}
