/** Adds Docker's files to a container's root, and copies an image's files into a volume. */
import { closeSync, fstatSync, lstatSync, readlinkSync, type Stats, symlinkSync } from 'node:fs';
import { posix } from 'node:path';
import { replaceFileSync, replaceWithSync } from '../../io/replace-file.ts';
import type { PlacedVolume } from '../../ports/volume-folders.ts';
import { runTool } from './container-folders.ts';
import { type ContainerRoot, hostPathOf } from './container-root.ts';

const MOUNT_TABLE = '/proc/mounts';

/**
 * Adds what Docker adds to every container, because images rely on it: some programs use their
 * volume only if they find /.dockerenv. A restart writes nothing, so it works on a full disk.
 */
export function addDockerFiles(root: ContainerRoot): void {
  const options = { isSharedFolder: true };
  withEntry(root, '/.dockerenv', (path, found) => {
    if (!found) replaceFileSync(path, '', { ...options, mode: 0o755 });
  });
  withEntry(root, '/etc/mtab', (path, found) => {
    if (found?.isDirectory() || (found?.isSymbolicLink() && readlinkSync(path) === MOUNT_TABLE))
      return;
    replaceWithSync(path, (draft) => symlinkSync(MOUNT_TABLE, draft), options);
  });
}

function withEntry(
  root: ContainerRoot,
  path: string,
  use: (hostPath: string, found: Stats | undefined) => void,
): void {
  const folder = root.openFolder(posix.dirname(path));
  try {
    const hostPath = hostPathOf(folder, posix.basename(path));
    use(hostPath, lstatSync(hostPath, { throwIfNoEntry: false }));
  } finally {
    closeSync(folder.fd);
  }
}

/** `root` must be read-only for everyone, because cp(1) is not safe against swapped folders. */
export async function copyFromRoot(
  root: ContainerRoot,
  { path, source }: PlacedVolume,
): Promise<void> {
  const folder = root.open(path);
  if (folder === null) return;
  try {
    if (fstatSync(folder.fd).isDirectory())
      await runTool('cp', ['-a', `/proc/${process.pid}/fd/${folder.fd}/.`, posix.resolve(source)]);
  } finally {
    closeSync(folder.fd);
  }
}
