/**
 * Finds the TCP connections that an instance has accepted, and closes them. The kernel lists each
 * connection with its inode (sock_diag(7)), /proc says which process has that inode, and
 * pidfd_getfd(2) duplicates the socket. The duplicate is closed again at once, because it would
 * keep the connection open after the program has closed it.
 */
import { closeSync, fstatSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { limits } from '../../core/base/limits/limits.ts';
import type { ConnectionActivity } from '../../core/model/spec/self-organising.ts';
import type { ConnectionFinder, InstancePorts } from '../../ports/user-sockets.ts';
import {
  duplicateDescriptor,
  openDiagnosisSocket,
  readTcpState,
  SystemCallError,
  shutDown,
} from './kernel.ts';
import { listConnections } from './older-connections.ts';

const ESTABLISHED = 1;

interface Holder {
  readonly pid: number;
  readonly fd: number;
}

export function findConnections({ pid, ports }: InstancePorts): ConnectionFinder {
  // Fails now, and not at the first move, if the kernel does not allow it.
  const trial = duplicateIfOpen({ pid, fd: 1 });
  if (trial !== null) closeSync(trial);
  const socket = openDiagnosisSocket(pid);
  /** By inode. Null if no process of the instance has the socket. */
  let holders = new Map<number, Holder | null>();
  return {
    list(isWanted) {
      const wanted = ports
        .flatMap((port) => listConnections(socket, port))
        // A connection has no inode until the program accepts it.
        .filter(({ address, inode }) => inode !== 0 && isWanted(address));
      const found = wanted.every(({ inode }) => holders.has(inode)) ? holders : socketsOf(pid);
      holders = new Map(wanted.map(({ inode }) => [inode, found.get(inode) ?? null]));
      return wanted.flatMap(({ address, cookie, inode }) => {
        const holder = holders.get(inode);
        if (!holder) return []; // handover/own-sockets-only
        const closeIf = (isSafe: (activity: ConnectionActivity) => boolean) => {
          const isDone = closeSocketIf(holder, inode, isSafe);
          // The program may have passed the socket to another of its processes.
          if (isDone) holders.delete(inode);
          return isDone;
        };
        return { id: cookie, address, closeIf };
      });
    },
    close: () => closeSync(socket.fd),
  };
}

function closeSocketIf(
  holder: Holder,
  inode: number,
  isSafe: (activity: ConnectionActivity) => boolean,
): boolean {
  const fd = duplicateIfOpen(holder);
  if (fd === null) return true;
  try {
    // The descriptor or the pid may have been reused (handover/own-sockets-only).
    const file = fstatSync(fd);
    if (!file.isSocket() || file.ino !== inode) return true;
    const { info, unreadBytes } = readTcpState(fd);
    if (info.readUInt8(0) !== ESTABLISHED) return true;
    if (!isSafe(activityIn(info, unreadBytes))) return false;
    shutDown(fd);
    return true;
  } finally {
    closeSync(fd);
  }
}

/** The offsets follow the layout of `struct tcp_info`. */
function activityIn(info: Buffer, unreadBytes: number): ConnectionActivity {
  const [unacknowledged, unsent] = [info.readUInt32LE(24), info.readUInt32LE(144)];
  return {
    sentAgoMs: info.readUInt32LE(44),
    receivedAgoMs: info.readUInt32LE(52),
    acknowledgedAgoMs: info.readUInt32LE(56),
    roundTripMs: info.readUInt32LE(68) / 1_000,
    hasReceived: info.readBigUInt64LE(128) > 0n,
    hasQueuedData: unreadBytes + unacknowledged + unsent > 0,
  };
}

function duplicateIfOpen({ fd, pid }: Holder): number | null {
  try {
    return duplicateDescriptor(pid, fd);
  } catch (error) {
    if (error instanceof SystemCallError && ['EBADF', 'ESRCH'].includes(error.code)) return null;
    throw error;
  }
}

/** The sockets of the process and its descendants, by inode. */
function socketsOf(root: number): ReadonlyMap<number, Holder> {
  const sockets = new Map<number, Holder>();
  let left: number = limits.scannedDescriptors;
  for (const pid of familyOf(root))
    for (const fd of unlessGone(() => readdirSync(`/proc/${pid}/fd`)) ?? []) {
      if (left-- === 0) return sockets;
      const target = unlessGone(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) ?? '';
      const inode = /^socket:\[(\d+)\]$/.exec(target)?.[1];
      if (inode) sockets.set(Number(inode), { pid, fd: Number(fd) });
    }
  return sockets;
}

function familyOf(root: number): ReadonlySet<number> {
  const children = new Map<number, number[]>();
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const stat = unlessGone(() => readFileSync(`/proc/${pid}/stat`, 'latin1')) ?? '';
    // The program chooses its name, which may contain spaces and brackets.
    const parent = Number(stat.slice(stat.lastIndexOf(')')).split(' ')[2]);
    children.set(parent, [...(children.get(parent) ?? []), pid]);
  }
  const family = new Set([root]);
  for (const pid of family) for (const child of children.get(pid) ?? []) family.add(child);
  return family;
}

function unlessGone<Value>(read: () => Value): Value | null {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ESRCH') return null;
    throw error;
  }
}
