/**
 * The user of an instance when `tendril` runs as root: a generated user id that no other instance
 * has, or the user that the spec names.
 *
 * Generated ids come from a range that no distribution, container engine or directory service uses
 * (docs/adr/0036-processes.md). All nodes on a machine share the range, and a link in `/run`
 * names the instance that has claimed an id. An instance's files are owned by its id, so the
 * instance keeps the id after a restart, and even after a reboot has emptied `/run`.
 */
import { randomInt } from 'node:crypto';
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  unlinkSync,
} from 'node:fs';
import { join } from 'node:path';
import { must } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { ioErrorCode } from '../../shared/linux/io-errors.ts';

export interface ServiceUser {
  /** null for a generated id. */
  readonly name: string | null;
  readonly uid: number;
  readonly gid: number;
  /** Supplementary groups. */
  readonly groups: readonly number[];
  readonly home: string | null;
}

export interface IdRange {
  readonly first: number;
  readonly count: number;
}

/**
 * The ranges from which user ids are generated. The second is for containers that only have ids up
 * to 65,535.
 */
const RANGES: readonly IdRange[] = [
  { first: 0x7800_0000, count: 2 ** 26 },
  { first: 60_578, count: 606 },
];
const CLAIMS = '/run/tendril/users';

let range: IdRange | null | undefined;
/** The range of generated ids on this machine; null when neither range is available. */
export function idRange(): IdRange | null {
  if (range === undefined) range = chooseRange(read('/proc/self/uid_map'));
  return range;
}

/**
 * Returns the first id range that `uidMap` covers, or null. Each line of the map has the first id
 * inside the namespace, the first id outside, and the number of ids (user_namespaces(7)).
 */
export function chooseRange(uidMap: string): IdRange | null {
  const mapped = uidMap.split('\n').map((line) => line.trim().split(/\s+/).map(Number));
  const isMapped = ({ first, count }: IdRange) =>
    mapped.some(
      ([inside = 0, , length = 0]) => inside <= first && first + count <= inside + length,
    );
  return RANGES.find(isMapped) ?? null;
}

/** An unprivileged user for probes, never assigned to an instance. */
export function probeUser(): ServiceUser {
  return userOfId(idRange()?.first ?? -1);
}

export function userOfId(uid: number): ServiceUser {
  return { name: null, uid, gid: uid, groups: [], home: null };
}

/** Whether the id is a generated one. */
export function isInstanceId(uid: number): boolean {
  const ids = idRange();
  return ids !== null && uid > ids.first && uid < ids.first + ids.count;
}

/** Claims an id for `owner`, preferring `earlier` if no other instance has claimed it. */
export function claimId(owner: string, earlier: number): number {
  mkdirSync(CLAIMS, { recursive: true });
  if (isInstanceId(earlier) && claim(earlier, owner)) return earlier;
  const { first, count } = must(idRange(), 'ids for instances');
  const start = randomInt(count - 1);
  for (let step = 0; step < count - 1; step += 1) {
    const uid = first + 1 + ((start + step) % (count - 1));
    if (claim(uid, owner)) return uid;
  }
  throw new CodedError(
    'limit_reached',
    `all ${count - 1} user IDs for instances are in use on this machine`,
  );
}

export function releaseId(owner: string, uid: number): void {
  if (ownerOf(uid) === owner) unlinkSync(join(CLAIMS, String(uid)));
}

/** Claimed ids by owner, for owners whose name begins with `prefix`. */
export function claimedIds(prefix: string): ReadonlyMap<string, number> {
  const found = new Map<string, number>();
  for (const name of namesIn(CLAIMS)) {
    const owner = ownerOf(Number(name));
    if (owner?.startsWith(prefix)) found.set(owner, Number(name));
  }
  return found;
}

/**
 * Looks up a user in `/etc/passwd` (passwd(5)) along with its groups (group(5)). Throws a
 * CodedError if there is no such user, or if the user is root.
 */
export function namedUser(
  name: string,
  passwd = read('/etc/passwd'),
  group = read('/etc/group'),
): ServiceUser {
  const [, , uid, gid, , home] = entriesOf(passwd).find(([login]) => login === name) ?? [];
  if (uid === undefined || gid === undefined)
    throw new CodedError('node_unsuitable', `spec.user: the node has no user ${name}`);
  if (Number(uid) === 0)
    throw new CodedError(
      'node_unsuitable',
      `spec.user: ${name} is root on the node; choose a different user`,
    );
  const groups = entriesOf(group).flatMap(([, , id, members]) =>
    members?.split(',').includes(name) ? [Number(id)] : [],
  );
  return {
    name,
    uid: Number(uid),
    gid: Number(gid),
    groups: groups.filter((id) => id !== Number(gid)),
    home: home || null,
  };
}

/**
 * Claims `uid` by creating a symbolic link to the owner's name, which is atomic. Returns false if
 * another owner holds the id.
 */
function claim(uid: number, owner: string): boolean {
  try {
    symlinkSync(owner, join(CLAIMS, String(uid)));
    return true;
  } catch (error) {
    if (ioErrorCode(error) !== 'EEXIST') throw error;
    return ownerOf(uid) === owner;
  }
}

function ownerOf(uid: number): string | null {
  try {
    return readlinkSync(join(CLAIMS, String(uid)));
  } catch {
    return null;
  }
}

function namesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory);
  } catch {
    return [];
  }
}

function entriesOf(text: string): string[][] {
  return text.split('\n').map((line) => line.split(':'));
}

function read(path: string): string {
  return readFileSync(path, 'utf8');
}
