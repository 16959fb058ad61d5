/** Gives an instance its volumes: its user owns them, and its working folder has links to them. */
import { dirname } from 'node:path';
import type { PlacedVolume } from '../../ports/volume-folders.ts';
import type { InstanceFolders } from '../shared/supervisor/instance.ts';
import { linkInWorkFolder } from './instance-files.ts';
import type { RunAs } from './launcher.ts';
import { changeOwner, openFolderTo } from './linux/isolation.ts';

export async function provideVolumes(
  volumes: readonly PlacedVolume[],
  { work }: InstanceFolders,
  { user, volumePath }: RunAs,
): Promise<void> {
  for (const { path, source } of volumes) {
    await changeOwner(source, user);
    if (user !== null) openFolderTo(dirname(source), user);
    linkInWorkFolder(work, path, volumePath(source), user);
  }
}
