/**
 * Provides an instance's artifacts as hard links in a folder that tendril owns, with symbolic links
 * to them in the neighbouring working folder. They take no extra space, and the instance cannot
 * change them, because it owns neither the files nor their folder. An instance that runs as
 * tendril's user could change them, so it gets copies.
 */
import { constants } from 'node:fs';
import { chmod, copyFile, lstat, mkdir, readdir, readlink, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { linkOrCopy } from '../../io/link-or-copy.ts';
import type { PlacedArtifact } from '../../ports/runtime.ts';
import type { InstanceFolders } from '../shared/supervisor/instance.ts';
import { linkInWorkFolder } from './instance-files.ts';
import type { RunAs } from './launcher.ts';

const FOLDER = 'artifacts';

/**
 * Makes the artifacts available in the instance's working folder. The `InstanceFolders` argument
 * has the paths as tendril sees them, not those in the instance's mount namespace.
 */
export async function provideArtifacts(
  artifacts: readonly PlacedArtifact[],
  { own, work }: InstanceFolders,
  { folders: seen, user }: Pick<RunAs, 'folders' | 'user'>,
): Promise<void> {
  const folder = join(own, FOLDER);
  await rm(folder, { recursive: true, force: true });
  await makeFolder(folder);
  const provide = user === null ? copy : linkOrCopy;
  // An artifact that is used at several paths is linked or copied only once, because it counts only
  // once towards the quota.
  const names = new Map<string, string>();
  for (const [index, { path, source }] of artifacts.entries()) {
    const name = names.get(source) ?? String(index);
    if (!names.has(source)) await provideAll(source, join(folder, name), provide);
    names.set(source, name);
    linkInWorkFolder(work, path, join(seen.own, FOLDER, name), user);
  }
}

type Provide = (source: string, target: string) => Promise<void>;

/** A copy takes no space on file systems with copy-on-write. */
const copy: Provide = (source, target) => copyFile(source, target, constants.COPYFILE_FICLONE);

/** Provides a file, or a folder with all of its files. Links are never followed. */
async function provideAll(source: string, target: string, provide: Provide): Promise<void> {
  const found = await lstat(source);
  if (found.isSymbolicLink()) return symlink(await readlink(source), target);
  if (!found.isDirectory()) return provide(source, target);
  await makeFolder(target);
  for (const name of await readdir(source))
    await provideAll(join(source, name), join(target, name), provide);
}

/** Creates a folder that the instance can read, regardless of tendril's umask. */
async function makeFolder(path: string): Promise<void> {
  await mkdir(path);
  await chmod(path, 0o755);
}
