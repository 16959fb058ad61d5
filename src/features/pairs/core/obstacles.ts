/** Why a box cannot be part of a pair. These checks come before anything changes. */
import { listNames } from '../../../core/base/list-names.ts';
import { pairLimits } from './limits.ts';

export interface BoxMachine {
  readonly isRoot: boolean;
  /** Such as `6.1.0-41-amd64`. */
  readonly kernel: string;
  readonly missingPackages: readonly string[];
  readonly missingModules: readonly string[];
  /** The version of a DRBD that is loaded, and whether another program has set up a device. */
  readonly drbd: { readonly version: string; readonly isInUse: boolean } | null;
  /** Why containers cannot run without an engine. */
  readonly containerProblem: string | null;
  readonly missingCable: string | null;
  readonly storage:
    | { readonly type: 'file'; readonly folder: string; readonly bytes: number }
    /** `content` is null if the path is no block device, and empty if the device is unused. */
    | {
        readonly type: 'device';
        readonly path: string;
        readonly bytes: number;
        readonly content: string | null;
      };
}

export function findMachineObstacles(facts: BoxMachine, bytes: number): string[] {
  const { containerProblem, drbd, missingCable, missingModules, missingPackages, storage } = facts;
  if (!facts.isRoot) return ['Tendril does not run as root'];
  return [
    missingPackages.length > 0 && `programs are missing: apt install ${missingPackages.join(' ')}`,
    missingModules.length > 0 && `its kernel lacks the module ${listNames(missingModules)}`,
    // Before that, direct I/O ignores that a file is to be written synchronously.
    Number.parseInt(facts.kernel, 10) < 6 && `it has Linux ${facts.kernel}, and needs 6.0`,
    drbd && !drbd.version.startsWith('8.4.') && `it has DRBD ${drbd.version} instead of 8.4`,
    drbd?.isInUse && 'another program uses DRBD',
    containerProblem !== null &&
      `the built-in container backend is unavailable: ${containerProblem}`,
    missingCable !== null && `it has no interface ${missingCable}`,
    findStorageObstacle(storage, bytes),
  ].filter((obstacle) => typeof obstacle === 'string');
}

function findStorageObstacle(storage: BoxMachine['storage'], bytes: number): string | null {
  const has = formatSize(storage.bytes);
  if (storage.type === 'file') {
    const needed = bytes + pairLimits.pairSpareBytes;
    const problem = `the disk of ${storage.folder} is too small: it has ${has} free, and needs ${formatSize(needed)}`;
    return storage.bytes < needed ? problem : null;
  }
  const { content, path } = storage;
  if (content === null) return `${path} is not a partition`;
  if (content !== '')
    return `${path} is not empty (${content}); erase it with wipefs --all ${path}`;
  return storage.bytes < bytes
    ? `${path} is too small: it has ${has}, and needs ${formatSize(bytes)}`
    : null;
}

export interface SiteFacts {
  readonly hasParent: boolean;
  readonly replicas: number;
  readonly hasExternalLog: boolean;
  readonly usesEngine: boolean;
  /** The flags of `tendril up` that name an address which only this box has. */
  readonly ownAddressFlags: readonly string[];
  /** As `SERVICE: PATH`. */
  readonly foldersOutside: readonly string[];
  /** Mounts and symbolic links that lead out of the data directory. */
  readonly detours: readonly string[];
  readonly usedBytes: number;
  readonly address: { readonly text: string; readonly isOnLan: boolean; readonly isTaken: boolean };
}

export function findSiteObstacles(facts: SiteFacts, bytes: number): string[] {
  const { address, detours, foldersOutside, ownAddressFlags } = facts;
  const neededBytes = Math.ceil(facts.usedBytes * 1.1) + pairLimits.pairSpareBytes;
  return [
    !facts.hasParent && 'it has no parent that could be the witness',
    (facts.replicas > 1 || facts.hasExternalLog) && 'its log is replicated already',
    facts.usesEngine &&
      'it uses Docker or Podman, whose data is outside the mirror; start it with --containers builtin',
    ownAddressFlags.length > 0 &&
      `tendril up runs with this box's own address in ${listNames(ownAddressFlags)}, which the other box will not have`,
    foldersOutside.length > 0 &&
      `these writable host folders would not be mirrored, so use volumes: ${listNames(foldersOutside)}`,
    detours.length > 0 && `its data directory continues on another disk at ${listNames(detours)}`,
    bytes < neededBytes &&
      `a mirror of ${formatSize(bytes)} is too small: its data needs at least ${formatSize(neededBytes)}`,
    !address.isOnLan && `none of its interfaces is in the network of ${address.text}`,
    address.isTaken && `${address.text} is in use; choose a free address outside the DHCP range`,
  ].filter((obstacle) => typeof obstacle === 'string');
}

export function formatSize(bytes: number): string {
  const mebibytes = Math.ceil(bytes / 2 ** 20);
  return mebibytes < 10_240 ? `${mebibytes}Mi` : `${(mebibytes / 1_024).toFixed(1)}Gi`;
}
