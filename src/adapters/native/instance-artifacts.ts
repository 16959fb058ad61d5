/**
 * Gives an instance its artifacts. They are hard links in a folder of tendril, beside the working
 * folder, which has symbolic links to them. So they take no space, and the instance cannot change
 * them, as it owns neither the files nor their folder. An instance that runs as tendril's user
 * could change them, so it gets copies.
 */
import { constants } from 'node:fs';
import { chmod, copyFile, mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { linkOrCopy } from '../../io/link-or-copy.ts';
import type { PlacedArtifact } from '../../ports/runtime.ts';
import { linkInWorkFolder } from './instance-files.ts';
import type { InstanceFolders, RunAs } from './launcher.ts';

const FOLDER = 'artifacts';

/** `folders`: as tendril sees them. */
export async function provideArtifacts(
  artifacts: readonly PlacedArtifact[],
  { own, work }: InstanceFolders,
  { folders: seen, user }: RunAs,
): Promise<void> {
  const folder = join(own, FOLDER);
  await rm(folder, { recursive: true, force: true });
  await makeFolder(folder);
  const provide = user === null ? copy : linkOrCopy;
  // An artifact at several paths is provided once, as it counts once towards the quota.
  const names = new Map<string, string>();
  for (const [index, { path, source }] of artifacts.entries()) {
    const name = names.get(source) ?? String(index);
    if (!names.has(source)) await provideAll(source, join(folder, name), provide);
    names.set(source, name);
    linkInWorkFolder(work, path, join(seen.own, FOLDER, name), user);
  }
}

type Provide = (source: string, target: string) => Promise<void>;

/** Takes no space on file systems that share the blocks of copies. */
const copy: Provide = (source, target) => copyFile(source, target, constants.COPYFILE_FICLONE);

/** A file, or a folder with all of its files. */
async function provideAll(source: string, target: string, provide: Provide): Promise<void> {
  if (!(await stat(source)).isDirectory()) {
    await provide(source, target);
    return;
  }
  await makeFolder(target);
  for (const name of await readdir(source))
    await provideAll(join(source, name), join(target, name), provide);
}

/** Readable by the instance, whatever the file mode creation mask of tendril is. */
async function makeFolder(path: string): Promise<void> {
  await mkdir(path);
  await chmod(path, 0o755);
}
