/** Device files that tests plug in and out. They read as /dev/zero does, and only root may. */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

export class DeviceFiles {
  /** In /dev, because other file systems may forbid devices. */
  readonly folder = mkdtempSync('/dev/tendril-test-');

  constructor() {
    chmodSync(this.folder, 0o755);
  }

  pathOf(name: string): string {
    return join(this.folder, name);
  }

  /** With the minor number 3, it reads as /dev/null does. */
  plug(name: string, minor = 5): string {
    const path = this.pathOf(name);
    mkdirSync(dirname(path), { recursive: true });
    execFileSync('mknod', ['-m', '600', path, 'c', '1', `${minor}`]);
    return path;
  }

  unplug(name: string): void {
    rmSync(this.pathOf(name));
  }

  /** Such as `0:600`: the group and the mode. */
  accessOf(name: string): string {
    const { gid, mode } = statSync(this.pathOf(name));
    return `${gid}:${(mode & 0o777).toString(8)}`;
  }

  close(): void {
    rmSync(this.folder, { recursive: true });
  }
}
