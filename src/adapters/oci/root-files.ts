/** Writes a spec's files into a container, and copies an image's files into a volume. */
import { closeSync, fstatSync, lstatSync } from 'node:fs';
import { posix } from 'node:path';
import { setImmediate as yieldToEvents } from 'node:timers/promises';
import { requirePath, toAbsolutePath } from '../../core/model/spec/paths.ts';
import type { InstanceFile } from '../../core/model/spec/service.ts';
import { replaceFileSync } from '../../io/replace-file.ts';
import type { PlacedVolume } from '../../ports/volume-folders.ts';
import { fileFailure } from '../shared/linux/io-errors.ts';
import { runTool } from './container-folders.ts';
import { type ContainerRoot, hostPathOf } from './container-root.ts';

/** Returns the files whose content has changed. */
export async function writeFiles(
  root: ContainerRoot,
  files: readonly InstanceFile[],
): Promise<InstanceFile[]> {
  const changed: InstanceFile[] = [];
  for (const file of files) {
    if (writeFile(root, file)) changed.push(file);
    await yieldToEvents(); // the container decides how many links each path has
  }
  return changed;
}

function writeFile(
  root: ContainerRoot,
  { gid = 0, mode = 0o644, path: given, text, uid = 0 }: InstanceFile,
): boolean {
  const path = toAbsolutePath(requirePath(given, 'file'));
  const folder = root.openFolder(posix.dirname(path));
  try {
    const isChanged = root.readText(path, Buffer.byteLength(text) + 1) !== text;
    const file = hostPathOf(folder, posix.basename(path));
    const old = isChanged ? undefined : lstatSync(file, { throwIfNoEntry: false });
    // A container must be able to restart on a full disk.
    if (old?.isFile() && (old.mode & 0o7777) === mode && old.uid === uid && old.gid === gid)
      return false;
    replaceFileSync(file, text, {
      mode,
      owner: { uid, gid },
      isSharedFolder: true,
    });
    return isChanged;
  } catch (error) {
    throw fileFailure(error, `cannot write the file ${path}`);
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
