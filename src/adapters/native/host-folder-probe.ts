/** Finds out whether a host folder has files, and which file system it is on. Writes nothing. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import type { BigIntStats } from 'node:fs';
import { opendir, realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { SerialQueue } from '../../async/serial-queue.ts';
import { isEqual } from '../../core/base/equal.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { FolderLocation, HostFolderOnDisk } from '../../data/core/host-folder-check.ts';
import { type MountEntry, parseMountTable } from '../../formats/mount-table.ts';
import { ioErrorCode } from '../shared/linux/io-errors.ts';
import { readMountLines } from '../shared/linux/mount-lines.ts';

/**
 * File system types whose contents may not persist. An overlay is included because it is typically
 * the root of a read-only system, or of a container in which Tendril runs.
 */
const VOLATILE_TYPES = ['tmpfs', 'ramfs', 'overlay'];
/** File system types that store no creation time for their root, and may report the mount time. */
const FAT_TYPES = ['vfat', 'exfat'];
const ATTEMPTS = 3;

type Mount = Pick<MountEntry, 'point' | 'root' | 'type'>;

const UNKNOWN: HostFolderOnDisk = { content: 'unknown' };

/**
 * Calls to a network file system can hang, and each then blocks one of Node's four I/O threads. So
 * only one probe runs at a time, and while it hangs, callers get the previous results.
 */
export class HostFolderProbe {
  readonly #queue = new SerialQueue();
  readonly #previous = new Map<string, HostFolderOnDisk>();
  #isHanging = false;

  get isHanging(): boolean {
    return this.#isHanging;
  }

  /** Reports which file system `path` is on and whether it has files. Never rejects. */
  inspect(path: string): Promise<HostFolderOnDisk> {
    return this.#queue.run(async () => {
      if (!this.#isHanging) await this.#refresh(path);
      return this.#previous.get(path) ?? UNKNOWN;
    });
  }

  #refresh(path: string): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(() => {
        this.#isHanging = true;
        resolve();
      }, limits.hostFolderTimeoutMs);
      void probe(path).then((found) => {
        clearTimeout(timer);
        this.#isHanging = false;
        this.#previous.set(path, found);
        resolve();
      });
    });
  }
}

async function probe(path: string): Promise<HostFolderOnDisk> {
  try {
    // Retry if a disk is mounted or unmounted during the probe, because the result would mix one
    // disk's location with another's files.
    for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
      const before = await locate(path);
      const isEmpty = !(await containsFiles(before.location.realPath));
      if (!isEqual(before, await locate(path))) continue;
      return { content: isEmpty ? 'empty' : 'files', ...before };
    }
  } catch (error) {
    if (ioErrorCode(error) === 'ENOENT') return { content: 'absent' };
  }
  return UNKNOWN;
}

/** Returns where a file or folder is stored, or undefined if that cannot be determined. */
export async function findLocation(path: string): Promise<FolderLocation | undefined> {
  return (await locate(path).catch(() => undefined))?.location;
}

async function locate(path: string): Promise<{ location: FolderLocation; isVolatile: boolean }> {
  const realPath = await realpath(path);
  const { point, root, type } = findMount(await readMountTable(), realPath);
  const createdAtNs = FAT_TYPES.includes(type)
    ? null
    : creationTimeOf(await stat(point, { bigint: true }));
  const folder = await stat(realPath, { bigint: true });
  // A mounted file gets no id, because each save may replace it and would cause a write here.
  const folderCreatedAtNs = folder.isDirectory() ? creationTimeOf(folder) : null;
  const folderId = folderCreatedAtNs && `${folder.ino}-${folderCreatedAtNs}`;
  return {
    location: { realPath, mountPoint: point, mountRoot: root, createdAtNs, folderId },
    isVolatile: VOLATILE_TYPES.includes(type),
  };
}

function creationTimeOf({ birthtimeNs, ctimeNs }: BigIntStats): string | null {
  // Without statx(2), Node reports the change time as the creation time.
  return birthtimeNs === 0n || birthtimeNs === ctimeNs ? null : String(birthtimeNs);
}

/** Empty on systems other than Linux. */
async function readMountTable(): Promise<string> {
  try {
    let table = '';
    for await (const { text } of readMountLines('self')) table += `${text}\n`;
    return table;
  } catch (error) {
    if (ioErrorCode(error) !== 'ENOENT') throw error;
    return '';
  }
}

export async function listMounts(): Promise<Mount[]> {
  return parseMountTable(await readMountTable());
}

export async function listMountPoints(): Promise<string[]> {
  return (await listMounts()).map(({ point }) => point);
}

/**
 * Rejects with `volume_failed` if a file system at or below one of the paths does not respond. A
 * child process makes the call, because it can be killed and a thread cannot. Unlike stat(2),
 * statfs(2) is not answered from a cache.
 */
export async function requireResponsive(
  paths: readonly string[],
  timeoutMs: number = limits.hostFolderTimeoutMs,
): Promise<void> {
  if (paths.length === 0) return;
  const inner = parseMountTable(await readMountTable()).flatMap(({ point, type }) =>
    type !== 'autofs' && paths.some((path) => point.startsWith(`${path}/`)) ? point : [],
  );
  for (const path of new Set([...paths, ...inner])) {
    const child = spawn('stat', ['-f', '--', path], { stdio: 'ignore' });
    const signal = AbortSignal.timeout(timeoutMs);
    // Other failures, such as a missing folder, are for the caller's own calls to find.
    const hasEnded = await once(child, 'exit', { signal }).catch(() => !signal.aborted);
    if (hasEnded) continue;
    child.kill('SIGKILL');
    child.unref();
    const problem = `the file system of ${path} is not responding; check its disk or server`;
    throw new CodedError('volume_failed', problem);
  }
}

/** Returns the innermost mount that contains `path`. */
function findMount(table: string, path: string): Mount {
  let found: Mount = { point: '/', root: '/', type: '' };
  for (const mount of parseMountTable(table)) {
    const contains = mount.point === '/' || `${path}/`.startsWith(`${mount.point}/`);
    if (contains && mount.point.length >= found.point.length) found = mount;
  }
  return found;
}

/**
 * Whether there are any files at or below `path`. Empty subfolders are ignored, because setup
 * scripts create them even when the disk is not mounted. A folder that cannot be searched
 * completely is assumed to have files.
 */
async function containsFiles(path: string): Promise<boolean> {
  const folders = [path];
  for (const folder of folders) {
    try {
      for await (const entry of await opendir(folder)) {
        if (entry.name === 'lost+found') continue;
        if (!entry.isDirectory() || folders.length >= limits.searchedSubfolders) return true;
        folders.push(join(folder, entry.name));
      }
    } catch (error) {
      const code = ioErrorCode(error);
      if (code === 'EACCES' || code === 'ENOTDIR') return true;
      if (code !== 'ENOENT' || folder === path) throw error;
    }
  }
  return false;
}
