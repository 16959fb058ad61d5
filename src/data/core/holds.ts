/**
 * A hold keeps instances away from data that the node is copying or replacing. Holds are not
 * stored, so no crash can leave an application stopped. Only a move restores its hold (ADR 0032).
 *
 *  - volumes/hold-keeps-writers-out: No instance or task that writes to a held folder begins to
 *    start.
 */
import { hostFoldersOf } from '../../core/model/spec/host-folders.ts';
import { fullVolumeName } from '../../core/model/spec/volume.ts';
import {
  applicationOfUser,
  type DataFolders,
  type DataUser,
  foldersWrittenBy,
  haveCommonFolder,
} from './application-data.ts';

export interface VolumeHold extends DataFolders {
  /**
   * `freeze`: the agent leaves the writers alone and ignores their health, because the holder
   * suspends them. `stop`: the agent stops the application, and all other users of the folders.
   */
  readonly mode: 'freeze' | 'stop';
  readonly application: string;
  /** Further services that `stop` stops, named as `volumeOwner` returns them. */
  readonly owners?: readonly string[];
  /**
   * Also stops the services that only read a path inside one of `hostFolders`. Such a path is
   * deleted and created again, and a running container would keep the old one.
   */
  readonly isReplacement?: boolean;
  /** What a stopped instance reports, such as `its volumes are being restored`. */
  readonly reason: string;
}

/** The hold while an application's folders are replaced, also after a crash. */
export function createReplacementHold(
  plan: DataFolders & Pick<VolumeHold, 'application'>,
): VolumeHold {
  const reason = 'stopped while its data is being restored';
  return { ...plan, mode: 'stop', isReplacement: true, reason };
}

/** What a program can do with the folders of its node. */
export interface DataAccess {
  readonly written: DataFolders;
  /** The full names of the declared volumes, including the read-only ones. */
  readonly mounted: readonly string[];
}

export function accessOf(user: DataUser): DataAccess {
  const mounted = user.spec.volumes.map((volume) => fullVolumeName(user.owner, volume));
  return { written: foldersWrittenBy([user]), mounted };
}

export function isAccessHeldBy(hold: VolumeHold, { mounted, written }: DataAccess): boolean {
  if (haveCommonFolder(hold, written)) return true;
  return hold.mode === 'stop' && mounted.some((volume) => hold.volumes.includes(volume));
}

export function isHeldBy(hold: VolumeHold, user: DataUser): boolean {
  const isNamed = applicationOfUser(user) === hold.application || hold.owners?.includes(user.owner);
  if (hold.mode === 'stop' && isNamed) return true;
  const isInner = (path: string) => hold.hostFolders.some((one) => path.startsWith(`${one}/`));
  if (hold.isReplacement && hostFoldersOf(user.spec).some(({ path }) => isInner(path))) return true;
  return isAccessHeldBy(hold, accessOf(user));
}
