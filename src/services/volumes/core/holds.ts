/**
 * A hold keeps instances away from data that the node is copying or replacing. Holds are not
 * stored, so no crash can leave an application stopped. Only a move restores its hold (ADR 0093).
 *
 *  - volumes/hold-keeps-writers-out: No instance that writes to a held folder begins to start.
 */
import { fullVolumeName } from '../../../core/model/spec/volume.ts';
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
  /** What a stopped instance reports, such as `its volumes are being restored`. */
  readonly reason: string;
}

export function isHeldBy(hold: VolumeHold, user: DataUser): boolean {
  if (haveCommonFolder(hold, foldersWrittenBy([user]))) return true;
  if (hold.mode === 'freeze') return false;
  return (
    applicationOfUser(user) === hold.application ||
    hold.owners?.includes(user.owner) ||
    user.spec.volumes.some((volume) => hold.volumes.includes(fullVolumeName(user.owner, volume)))
  );
}
