/**
 * Moves the data directory into the mirror, and back out.
 *
 *  - pairs/one-original: At any moment, the record says whether the data directory or the mirror
 *    has the data. It changes only after the other one is complete and on disk.
 */
import { mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { forgetOrigin } from '../../../../adapters/file-store/copy-detection.ts';
import { assert } from '../../../../core/base/assert.ts';
import { removeFolder } from '../../../../io/remove-folder.ts';
import { syncFolder } from '../../../../io/replace-file.ts';
import { homeOf, recordFileOf } from '../paths.ts';
import type { Mirror } from './mirror.ts';
import type { PairFile } from './record.ts';
import { run, succeeds } from './run.ts';
import {
  isMirrorMounted,
  mountMirror,
  type SupervisedNode,
  unmountMirror,
} from './supervised-node.ts';

/** Makes a Tendril that knows nothing of the pair refuse the directory. */
export const PLACEHOLDER = 'PAIRED';
const PLACEHOLDER_TEXT =
  'This box is, or was, part of a pair. The active box mounts the data here.\n' +
  'After the pair has ended, delete this folder to use the box for something else.\n';
/** Their files never change, so they can be copied while the site runs. */
const IMMUTABLE = ['layers', 'blobs'];
/**
 * It must not outlive the agent, whose successor may give the folders other roles. The node makes a
 * new reserve of disk space, because a copy would be sparse.
 */
const RSYNC = [
  'setpriv',
  '--pdeathsig',
  'KILL',
  'rsync',
  '-aHAXS',
  '--numeric-ids',
  '--modify-window=-1',
  '--exclude=/lost+found',
  '--exclude=/reserve',
] as const;

interface MoveComponents {
  readonly file: PairFile;
  readonly mirror: Mirror;
  readonly node: SupervisedNode;
}

/** `whileServing` keeps the node running during its work. The site is stopped afterwards. */
export async function moveIn(
  { file, mirror, node }: MoveComponents,
  whileServing: (work: () => Promise<void>) => Promise<void>,
): Promise<void> {
  const { directory } = file.current.settings;
  const draft = await createMountPoint(directory);
  try {
    await whileServing(async () => {
      await mirror.allocate();
      const options = ['-q', '-F', '-b', '4096', '-m', '1', '-E', 'nodiscard', '-L', 'tendril'];
      await run('mkfs.ext4', ...options, mirror.backing, String(mirror.blocks));
      await run('mount', '-t', 'ext4', '-o', 'loop,noatime', mirror.backing, draft);
      const folders = IMMUTABLE.map((name) => `--include=/${name}/`);
      // Files may vanish meanwhile. The second pass reports any error that lasts.
      await succeeds(...RSYNC, ...folders, '--exclude=/*', `${directory}/`, draft);
    });
    await node.stopEverything();
    await copy(directory, draft, directory);
    await run('umount', draft);
  } catch (error) {
    await succeeds('umount', draft);
    throw error;
  }
  await run('sync', mirror.backing);
  await mirror.initialise();
  await mirror.promote(true);
  await file.change({ setup: 'clear' });
}

/** The launcher may need `versions` to start a Tendril that knows about pairs. */
export async function clearDirectory(directory: string): Promise<void> {
  assert(!(await isMirrorMounted(directory)), 'pairs/one-original: the mirror is not cleared');
  await mkdir(directory, { recursive: true, mode: 0o700 });
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    const path = join(directory, entry.name);
    if (entry.name !== 'versions') await (entry.isDirectory() ? removeFolder(path) : rm(path));
  }
  await writeFile(join(directory, PLACEHOLDER), PLACEHOLDER_TEXT);
  await run('sync', '--file-system', directory);
}

/** Ends the pair on its active box. After a failure, the mirror still has the data. */
export async function moveOut({ file, node }: MoveComponents): Promise<void> {
  const { directory } = file.current.settings;
  await node.stopEverything();
  await unmountMirror(directory);
  const source = await createMountPoint(directory);
  try {
    await file.change({ setup: 'clear' });
    await mountMirror(source);
    // The launcher must find a whole version at any moment.
    await run(...RSYNC, '--exclude=/versions/current', `${source}/`, directory);
    await run('sync', '--file-system', directory);
    await copy(source, directory, directory);
    await unmountMirror(source);
  } catch (error) {
    await clearDirectory(directory);
    await file.change({ setup: undefined });
    throw error;
  }
  await removeRecord(directory);
}

export async function removeRecord(directory: string): Promise<void> {
  await rm(recordFileOf(directory));
  await syncFolder(homeOf(directory));
}

async function createMountPoint(directory: string): Promise<string> {
  const folder = join(homeOf(directory), 'mount');
  await mkdir(folder, { recursive: true });
  await succeeds('umount', folder); // left by an agent that was killed
  return folder;
}

/** The node will find the copy at `directory`. */
async function copy(source: string, target: string, directory: string): Promise<void> {
  await run(...RSYNC, '--delete', `${source}/`, target);
  const documents = join(target, 'documents');
  const { FileStore } = await import('../../../../adapters/file-store/store.ts');
  const { acceptCopiedVolumes } = await import('../../../../adapters/native/used-volumes.ts');
  await acceptCopiedVolumes(new FileStore(documents), { directory, source, target });
  await forgetOrigin(documents);
  await run('sync', '--file-system', target);
}
