/**
 * Protects the files of tendril, and of each instance, from other instances: each instance has its
 * own user id, and a mount namespace in which that user can reach the instance's folder
 * (docs/adr/0036-processes.md).
 *
 * Only root can enter the data directory. So each runtime creates one mount namespace for its
 * instances, in which the runtime's directory is also mounted at `MOUNT_POINT`, and the directory
 * of volumes at `VOLUMES_POINT`. The kernel removes the namespace when neither tendril nor an
 * instance uses it.
 */

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  closeSync,
  mkdirSync,
  openSync,
  readFileSync,
  statSync,
} from 'node:fs';
import {
  chmod,
  chown,
  constants,
  lchown,
  open,
  readdir,
  readlink,
  realpath,
} from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { promisify } from 'node:util';
import { assert } from '../../../core/base/assert.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { PlainSpec } from '../../../core/model/spec/service.ts';
import { requirePipes } from '../../../io/require-pipes.ts';
import { withoutFiles } from '../../shared/linux/close-files.ts';
import type { InstanceFolders } from '../../shared/supervisor/instance.ts';
import { nodePath } from '../environment.ts';
import type { RunAs } from '../launcher.ts';
import { NAMESPACE_FD, type UserSwitch } from './exec-chain.ts';
import { findExecutable } from './executable.ts';
import {
  claimedIds,
  claimId,
  idRange,
  isInstanceId,
  namedUser,
  probeUser,
  releaseId,
  type ServiceUser,
  userOfId,
} from './service-user.ts';
import { probeUserNamespace, wordsToUnshareUser } from './user-namespace.ts';

const MOUNT_POINT = '/run/tendril/instances';
const VOLUMES_POINT = '/run/tendril/volumes';
const TOOLS = ['mount', 'nsenter', 'setpriv', 'unshare'] as const;
const TOOL_TIMEOUT_MS = 10_000;
/** The capability's bit number, from capabilities(7). */
const CAP_SYS_ADMIN = 21n;

type Tools = Readonly<Record<(typeof TOOLS)[number], string>>;

/** How instances are isolated on this machine; `detail` explains it to the operator. */
export type Protection =
  /** Each instance has its own user id. `gap` describes a protection that is missing. */
  | { readonly kind: 'isolated'; readonly detail: string; readonly gap?: string }
  /** Instances run as tendril's user. */
  | { readonly kind: 'unprotected'; readonly detail: string }
  /** Instances cannot run until a program is installed. */
  | { readonly kind: 'unable'; readonly detail: string };

export async function detectProtection(): Promise<Protection> {
  try {
    const obstacle = await obstacleToIsolation();
    if (obstacle !== null)
      return {
        kind: 'unprotected',
        detail: `${obstacle}: services outside containers can read everything that tendril can, including its keys`,
      };
    const [program = '', ...words] = [...wordsToBecome(probeUser()), '/bin/sh', '-c', ':'];
    await promisify(execFile)(program, words, { env: { LC_ALL: 'C' }, timeout: TOOL_TIMEOUT_MS });
    const detail = 'each instance runs under its own user ID';
    const missing = await obstacleToUserNamespaces();
    if (missing === null) return { kind: 'isolated', detail };
    const gap = `user namespaces are unavailable (${missing}), so a process and a container can together reach closed ports`;
    return { kind: 'isolated', detail, gap };
  } catch (error) {
    if (error instanceof CodedError) return { kind: 'unable', detail: error.message };
    const output = String((error as { stderr?: unknown }).stderr ?? error)
      .trim()
      .split('\n', 1)[0];
    return {
      kind: 'unable',
      detail: `setpriv from util-linux is required, and the installed one does not work: ${output}`,
    };
  }
}

/** A command prefix that runs the command as `user`. */
export function wordsToBecome(user: ServiceUser | null): readonly string[] {
  return user === null
    ? []
    : [...withoutFiles(), findTools().setpriv, ...identityFlags(user, false)];
}

/**
 * Lets `user` pass through a folder, and no other instance. Root remains the owner, because an
 * owner could put links to other folders into it.
 */
export function openFolderTo(folder: string, { gid }: ServiceUser): void {
  chownSync(folder, process.getuid?.() ?? 0, gid);
  chmodSync(folder, 0o710);
}

export interface IsolationInit {
  /** The runtime's own directory, with a folder for each instance. */
  readonly directory: string;
  /** The directory of volumes. If it is not set, instances have no volumes. */
  readonly volumes?: string;
  /** Distinguishes the runtime's instances from those of other runtimes on the machine. */
  readonly owner: string;
  /** Whether an instance may ask to run as tendril's user. */
  readonly isOptional: boolean;
}

interface Namespace {
  readonly descriptor: number;
  readonly tools: Tools;
}

export class Isolation {
  readonly #init: IsolationInit;
  /**
   * The mount namespaces, keyed by the device and inode numbers of the mounted directories. Older
   * ones are kept because running instances may still use them.
   */
  readonly #namespaces = new Map<string, Promise<Namespace>>();

  constructor(init: IsolationInit) {
    this.#init = init;
  }

  /**
   * Chooses the instance's user and maps its folders into the mount namespace. Rejects with a
   * CodedError if the node cannot run the instance as `spec` asks.
   */
  async runAs(id: string, spec: PlainSpec, folders: InstanceFolders): Promise<RunAs> {
    assert(spec.runtime !== 'container', 'a container at a native runtime');
    const { user: name, isolation } = spec;
    const obstacle = await obstacleToIsolation();
    if (obstacle === null && isolation === undefined) {
      await this.#open();
      const user =
        name === undefined
          ? userOfId(claimId(this.#ownerOf(id), ownerOfFile(folders.work)))
          : namedUser(name);
      const own = join(MOUNT_POINT, id);
      return {
        user,
        folders: { own, work: join(own, 'work') },
        hostPath: (path) => this.#hostPath(path),
        volumePath: (source) => join(VOLUMES_POINT, relative(this.#init.volumes ?? '/', source)),
      };
    }
    if (obstacle === null && !this.#init.isOptional)
      throw new CodedError(
        'node_unsuitable',
        "spec.isolation: this node does not run instances as tendril's user; allow it there with `tendril up --isolation optional`",
      );
    if (obstacle !== null && name !== undefined && namedUser(name).uid !== process.getuid?.())
      throw new CodedError(
        'node_unsuitable',
        `spec.user: ${obstacle} on this node, so it cannot start a program as ${name}`,
      );
    return { user: null, folders, hostPath: (path) => path, volumePath: (source) => source };
  }

  /**
   * Returns the commands that enter the mount namespace and switch from root to `user`. `hostsFile`
   * is the instance's own `/etc/hosts`, if any (see hosts-file.ts).
   */
  async entranceOf(
    user: ServiceUser,
    bindsLowPort: boolean,
    hostsFile: string | null,
  ): Promise<UserSwitch> {
    const { descriptor, tools } = await this.#open();
    const hasOwnId = isInstanceId(user.uid);
    // A capability has no effect on the machine's network from inside a user namespace.
    const isUnshared = hasOwnId && !bindsLowPort && (await obstacleToUserNamespaces()) === null;
    const words = [
      tools.nsenter,
      `--mount=/proc/self/fd/${NAMESPACE_FD}`,
      ...(hostsFile === null ? [] : wordsToMount(tools, hostsFile, '/etc/hosts')),
      tools.setpriv,
      ...identityFlags(user, bindsLowPort),
      ...(isUnshared ? wordsToUnshareUser(tools.unshare) : []),
    ];
    return { words, namespace: descriptor, hasOwnId };
  }

  /** The generated user id of an instance, which owns its folder; null when it has none. */
  idOf({ work }: InstanceFolders): number | null {
    const uid = ownerOfFile(work);
    return isInstanceId(uid) ? uid : null;
  }

  /** The generated or named user of a started instance. Null if it runs as root. */
  userOf({ work }: InstanceFolders): number | null {
    const uid = ownerOfFile(work);
    return uid > 0 ? uid : null;
  }

  /**
   * The generated user ids of instances that are not in `living`. Processes that still run under
   * these ids must be killed.
   */
  strayIds(living: ReadonlySet<string>): ReadonlySet<number> {
    const owners = new Set([...living].map((id) => this.#ownerOf(id)));
    return new Set(
      [...claimedIds(this.#ownerOf(''))].flatMap(([owner, uid]) =>
        owners.has(owner) ? [] : [uid],
      ),
    );
  }

  /** Releases the generated user ids of all instances except `known`. */
  releaseAllBut(known: ReadonlySet<string>): void {
    if (!isPrivileged()) return;
    const owners = new Set([...known].map((id) => this.#ownerOf(id)));
    for (const [owner, uid] of claimedIds(this.#ownerOf('')))
      if (!owners.has(owner)) releaseId(owner, uid);
  }

  release(id: string, uid: number | null): void {
    if (uid !== null) releaseId(this.#ownerOf(id), uid);
  }

  async close(): Promise<void> {
    const namespaces = [...this.#namespaces.values()];
    this.#namespaces.clear();
    for (const opening of namespaces) {
      const namespace = await opening.catch(() => null);
      if (namespace) closeSync(namespace.descriptor);
    }
  }

  #ownerOf(id: string): string {
    return `${this.#init.owner}/${id}`;
  }

  #hostPath(path: string): string {
    const mount = this.#mounts.find(({ target }) => `${path}/`.startsWith(`${target}/`));
    return mount ? join(mount.source, path.slice(mount.target.length)) : path;
  }

  get #mounts(): readonly Mount[] {
    const { directory, volumes } = this.#init;
    const instances = { source: directory, target: MOUNT_POINT };
    return volumes === undefined
      ? [instances]
      : [instances, { source: volumes, target: VOLUMES_POINT }];
  }

  /**
   * Returns the mount namespace for the instances, creating it if necessary. A bind mount stays
   * attached to the original directory, so replacing a directory requires a new namespace.
   */
  #open(): Promise<Namespace> {
    const key = this.#mounts.map(({ source }) => identifyDirectory(source)).join();
    const opening =
      this.#namespaces.get(key) ??
      this.#openNamespace().catch((error: unknown) => {
        this.#namespaces.delete(key);
        throw error;
      });
    this.#namespaces.set(key, opening);
    return opening;
  }

  async #openNamespace(): Promise<Namespace> {
    const tools = findTools();
    for (const { source, target } of this.#mounts) {
      mkdirSync(target, { recursive: true });
      // Instances may traverse the directory, but not list it.
      chmodSync(source, 0o711);
    }
    chmodSync(dirname(MOUNT_POINT), 0o755);
    return { tools, descriptor: await openNamespace(tools, this.#mounts) };
  }
}

/** `source` is also mounted at `target`. */
interface Mount {
  readonly source: string;
  readonly target: string;
}

/**
 * Returns the directory's device and inode numbers as a key, creating the directory if it is
 * missing.
 */
function identifyDirectory(path: string): string {
  mkdirSync(path, { recursive: true });
  const { dev, ino } = statSync(path, { bigint: true });
  return `${dev}:${ino}`;
}

/**
 * A command prefix that runs the command in a mount namespace with `source` mounted at `target`.
 */
function wordsToMount({ unshare, mount }: Tools, source: string, target: string): string[] {
  const script = '"$1" --bind "$2" "$3" && shift 3 && exec "$@"';
  const shell = ['/bin/sh', '-c', script, 'sh', mount, source, target];
  return [unshare, '--mount', '--propagation', 'slave', ...shell];
}

/**
 * Creates a mount namespace with these mounts, and returns its descriptor. The mounts are
 * recursive, because a volume may be on its own disk, and `nodev`, because a container engine may
 * have put a device file into a volume.
 */
async function openNamespace({ unshare, mount }: Tools, mounts: readonly Mount[]): Promise<number> {
  const script =
    'mount=$1; shift; while [ $# -gt 0 ]; do "$mount" -o rbind,nodev "$1" "$2" || exit; ' +
    'shift 2; done; echo ready; read -r _';
  // Mounts and unmounts on the machine also apply in the namespace, but not the other way round.
  const words = [
    '--mount',
    '--propagation',
    'slave',
    '/bin/sh',
    '-c',
    script,
    'sh',
    mount,
    ...mounts.flatMap(({ source, target }) => [source, target]),
  ];
  const opener = spawn(unshare, words, {
    env: { LC_ALL: 'C' },
    stdio: 'pipe',
    timeout: TOOL_TIMEOUT_MS,
  });
  requirePipes(opener);
  const ended = once(opener, 'exit');
  try {
    await readiness(opener);
    return openSync(`/proc/${opener.pid}/ns/mnt`, 'r');
  } finally {
    opener.stdin.end();
    await ended;
  }
}

let obstacle: Promise<string | null> | null = null;
/**
 * Why instances cannot be isolated on this machine, or null if they can. No instance can influence
 * the result.
 */
function obstacleToIsolation(): Promise<string | null> {
  obstacle ??= findObstacle().catch((error: unknown) => {
    obstacle = null;
    throw error;
  });
  return obstacle;
}

async function findObstacle(): Promise<string | null> {
  if (!isPrivileged()) return 'tendril does not run as root';
  const effective =
    /^CapEff:\s*([0-9a-f]+)$/m.exec(readFileSync('/proc/self/status', 'utf8'))?.[1] ?? '0';
  if (((BigInt(`0x${effective}`) >> CAP_SYS_ADMIN) & 1n) === 0n)
    return 'tendril runs without the capability CAP_SYS_ADMIN';
  if (idRange() === null) return 'tendril runs in a container that has no spare user IDs';
  try {
    closeSync(await openNamespace(findTools(), [{ source: '/', target: '/' }]));
    return null;
  } catch (error) {
    // These errors mean that mount namespaces are unavailable here. The first two occur in some
    // containers, and the last in a chroot.
    if (
      /permission denied|not permitted|change root filesystem propagation/i.test(
        (error as Error).message,
      )
    )
      return 'tendril is not permitted to mount file systems here';
    throw error;
  }
}

let userNamespaceObstacle: Promise<string | null> | null = null;
/** Why instances get no user namespace on this machine, or null if they do. */
function obstacleToUserNamespaces(): Promise<string | null> {
  userNamespaceObstacle ??= probeUserNamespace(
    [...wordsToBecome(probeUser()), ...wordsToUnshareUser(findTools().unshare)],
    TOOL_TIMEOUT_MS,
  ).catch((error: unknown) => {
    userNamespaceObstacle = null;
    throw error;
  });
  return userNamespaceObstacle;
}

function isPrivileged(): boolean {
  return process.getuid?.() === 0;
}

/**
 * Changes the owner of the folder and its contents to `user`, or to tendril's user if it is null.
 * The folder itself is changed last, so that an interrupted change is repeated. `folder` may be a
 * link to another disk, so its parent must be writable only by root.
 */
export async function changeOwner(folder: string, user: ServiceUser | null): Promise<void> {
  const { uid, gid } = user ?? { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  if (ownerOfFile(folder) === uid) return;
  await changeOwnerOfEntries(await realpath(folder, 'buffer'), uid, gid);
  await chmod(folder, 0o700);
  await chown(folder, uid, gid);
}

/**
 * Recursively changes the owner of everything in the folder. Paths are buffers, because file names
 * need not be valid UTF-8. Another instance with access to the folder may replace a subfolder with
 * a link meanwhile, so entries are changed only through a descriptor whose real path is `folder`.
 */
async function changeOwnerOfEntries(folder: Buffer, uid: number, gid: number): Promise<void> {
  const subfolders: Buffer[] = [];
  const handle = await open(folder, constants.O_DIRECTORY);
  try {
    const opened = `/proc/self/fd/${handle.fd}`;
    if (!folder.equals(await readlink(opened, 'buffer')))
      throw new CodedError(
        'runtime_failed',
        'a folder was moved while its owner was being changed',
      );
    for (const entry of await readdir(opened, { withFileTypes: true, encoding: 'buffer' })) {
      await lchown(Buffer.concat([Buffer.from(`${opened}/`), entry.name]), uid, gid);
      if (entry.isDirectory()) subfolders.push(entry.name);
    }
  } finally {
    await handle.close();
  }
  for (const name of subfolders)
    await changeOwnerOfEntries(Buffer.concat([folder, Buffer.from('/'), name]), uid, gid);
}

function findTools(): Tools {
  const found = TOOLS.map((tool) => {
    try {
      return [tool, findExecutable(tool, nodePath(), '/')];
    } catch (error) {
      throw new CodedError(
        'runtime_missing',
        `${tool} is not installed; it is part of util-linux`,
        [],
        error,
      );
    }
  });
  return Object.fromEntries(found) as Tools;
}

function identityFlags(
  { uid, gid, groups }: ServiceUser,
  bindsLowPort: boolean,
): readonly string[] {
  return [
    `--reuid=${uid}`,
    `--regid=${gid}`,
    groups.length === 0 ? '--clear-groups' : `--groups=${groups.join(',')}`,
    // Prevents setuid programs, such as sudo, from gaining root.
    '--no-new-privs',
    ...(bindsLowPort ? ['--inh-caps=+net_bind_service', '--ambient-caps=+net_bind_service'] : []),
  ];
}

/** Resolves when the process has printed a line. */
async function readiness({ stdout, stderr }: ChildProcess): Promise<void> {
  let output = '';
  stderr?.setEncoding('utf8').on('data', (text: string) => {
    output += text;
  });
  for await (const _ of stdout ?? []) return;
  throw new CodedError('runtime_failed', `cannot create a mount namespace: ${output.trim()}`);
}

function ownerOfFile(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.uid ?? -1;
}
