/**
 * Folders in memory, for each node of this machine. They belong to the user of tendril, and vanish
 * with a reboot.
 */
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  rmdirSync,
  rmSync,
  statfsSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { CodedError } from '../../../core/model/errors.ts';
import type { FileOwner } from '../../../ports/secret-files.ts';

/** The file system type that statfs(2) reports for a tmpfs. */
const TMPFS = 0x0102_1994;

/**
 * Returns the possible locations for in-memory files, in order of preference. The second is for
 * machines where /run is on a disk, as in many containers.
 */
export function memoryFolders(
  content: 'containers' | 'records' | 'secrets' | 'sockets' | 'firewall' | 'locks',
): readonly string[] {
  const suffix = content === 'secrets' ? '' : `-${content}`;
  return [`/run/tendril/${content}`, `/dev/shm/tendril-${ownUser().uid}${suffix}`];
}

/**
 * Creates the node's folder in the first usable location among `candidates`, and returns its path.
 */
export function createHome(candidates: readonly string[], node: string): string {
  const candidate = candidates.find(isUsable);
  if (candidate === undefined)
    throw new CodedError(
      'node_unsuitable',
      `the service needs a tmpfs, and the node has none at ${candidates.join(' or ')}`,
    );
  const home = join(candidate, node);
  makeFolder(home, null, 0o711);
  return home;
}

/** The node's folders that exist. */
export function findHomes(candidates: readonly string[], node: string): string[] {
  return candidates
    .filter(isOurs)
    .map((candidate) => join(candidate, node))
    .filter(isOurs);
}

/** Removes these folders of the node, and the node's home folder if that leaves it empty. */
export function removeFolders(
  candidates: readonly string[],
  node: string,
  isRemoved: (folder: string) => boolean,
): void {
  for (const home of findHomes(candidates, node)) {
    for (const folder of readdirSync(home).filter(isRemoved))
      rmSync(join(home, folder), { recursive: true });
    if (readdirSync(home).length === 0) rmdirSync(home);
  }
}

/**
 * Tries to create the folder, and returns whether it is safe to use. It must be in memory, and must
 * not have been created by another user.
 */
function isUsable(folder: string): boolean {
  try {
    if (!isInMemory(folder)) return false;
    mkdirSync(folder, { recursive: true });
    if (!isOurs(folder)) return false;
    chmodSync(folder, 0o711);
    return true;
  } catch {
    return false;
  }
}

function isInMemory(path: string): boolean {
  return existsSync(path) ? statfsSync(path).type === TMPFS : isInMemory(dirname(path));
}

function isOurs(folder: string): boolean {
  const found = lstatSync(folder, { throwIfNoEntry: false });
  return found?.isDirectory() === true && found.uid === ownUser().uid;
}

/** Creates a folder that the owner's group may enter. */
export function makeFolder(path: string, owner: FileOwner | null, mode: number): void {
  mkdirSync(path, { recursive: true, mode: 0o700 });
  chownSync(path, ownUser().uid, owner?.gid ?? ownUser().gid);
  chmodSync(path, mode);
}

export function ownUser(): FileOwner {
  return { uid: process.geteuid?.() ?? 0, gid: process.getegid?.() ?? 0 };
}
