/** The devices of a Linux machine: those that the operator has named, and those in /sys. */
import { chmodSync, chownSync, lstatSync, type Stats, statSync } from 'node:fs';
import { lstat, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { CodedError } from '../../core/model/errors.ts';
import type { Device, DeviceFile, MachineDevices } from '../../ports/devices.ts';
import { findDevices } from './find-devices.ts';
import { namesIn, targetOf } from './system-files.ts';

/**
 * A device that the operator named with `tendril up --device KIND=PATH`. The path may be a link,
 * and may be temporarily missing.
 */
export interface NamedDevice {
  readonly kind: string;
  readonly path: string;
}

export class OsDevices implements MachineDevices {
  readonly #named: readonly NamedDevice[];
  readonly #root: string;
  /** The paths that change when a device is added or removed. */
  #watched: readonly string[] = [];
  #stamp = '';
  /**
   * A new device gets its drivers a moment after its file appears, so each change is read twice.
   */
  #isSettled = false;

  /** `root` is the folder that contains `dev`, `sys` and `proc`. */
  constructor(named: readonly NamedDevice[], root = '/') {
    this.#named = named;
    this.#root = root;
  }

  mayHaveChanged(): boolean {
    return !this.#isSettled || this.#readStamp() !== this.#stamp;
  }

  list(): readonly Device[] {
    const [dev, usb] = [join(this.#root, 'dev'), join(this.#root, 'dev/bus/usb')];
    const buses = namesIn(usb).map((bus) => join(usb, bus));
    this.#watched = [dev, join(dev, 'dri'), usb, ...buses, ...this.#named.map(({ path }) => path)];
    const stamp = this.#readStamp();
    this.#isSettled = stamp === this.#stamp;
    this.#stamp = stamp;
    const found = findDevices(this.#root);
    const named = this.#named.map(({ kind, path: link }) => {
      const path = targetOf(link);
      return { path, files: [path], model: '', ...found.find((one) => one.path === path), kind };
    });
    // Each file belongs to one device. The kind that the operator has named takes precedence over
    // the detected kind.
    const taken = new Set<string>();
    return [...named, ...found].filter(({ files, path }) => {
      if (this.inspect(path) === null || files.some((file) => taken.has(file))) return false;
      for (const file of files) taken.add(file);
      return true;
    });
  }

  inspect(path: string): DeviceFile | null {
    const stats = statusOf(lstatSync, path);
    if (!stats?.isCharacterDevice() && !stats?.isBlockDevice()) return null;
    return { path, inode: stats.ino, gid: stats.gid, mode: stats.mode & 0o777 };
  }

  async identify(path: string, isRecursive: boolean): Promise<readonly string[]> {
    const top = await stat(path).catch(() => undefined);
    const visit = async (name: string, stats: Stats | undefined): Promise<string[]> => {
      if (stats?.isCharacterDevice() || stats?.isBlockDevice())
        return [`${stats.isBlockDevice() ? 'b' : 'c'}${stats.rdev}${name}`];
      // Other file systems, such as /dev/pts, are not passed to a container.
      if (!isRecursive || !stats?.isDirectory() || stats.dev !== top?.dev) return [];
      const found: string[] = [];
      for (const entry of (await readdir(path + name).catch(() => [])).sort()) {
        const inner = `${name}/${entry}`;
        found.push(...(await visit(inner, await lstat(path + inner).catch(() => undefined))));
      }
      return found;
    };
    return await visit('', top);
  }

  allow({ inode, mode, path }: DeviceFile, gid: number): void {
    // If tendril is not root, programs already have the permissions of tendril's user.
    if (process.getuid?.() !== 0 || this.inspect(path)?.inode !== inode) return;
    try {
      chownSync(path, -1, gid);
      chmodSync(path, mode | 0o060);
    } catch (error) {
      throw new CodedError('node_unsuitable', `cannot change the group of ${path}`, [], error);
    }
  }

  restore({ gid, inode, mode, path }: DeviceFile): void {
    const present = this.inspect(path);
    if (present?.inode !== inode || (present.gid === gid && present.mode === mode)) return;
    chmodSync(path, mode);
    chownSync(path, -1, gid);
  }

  #readStamp(): string {
    const stamps = this.#watched.map((path) => {
      const stats = statusOf(statSync, path);
      return stats?.isDirectory() ? stats.mtimeMs : stats?.ino;
    });
    return stamps.join();
  }
}

function statusOf(read: typeof statSync, path: string): Stats | undefined {
  try {
    return read(path, { throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}
