/** System calls that Node does not offer, called through koffi. */
import { closeSync, openSync } from 'node:fs';
import { getSystemErrorName } from 'node:util';
import koffi from 'koffi';
import { assert } from '../../core/base/assert.ts';

const libc = koffi.load(null);
const bpfCall = libc.func('long syscall(long, int, void *, uint32_t)');
const fsopen = libc.func('long syscall(long, const char *, uint32_t)');
const fsconfig = libc.func('long syscall(long, int, uint32_t, void *, void *, int)');
const fsmount = libc.func('long syscall(long, int, uint32_t, uint32_t)');
const pidfdOpen = libc.func('long syscall(long, int, uint32_t)');
const pidfdGetfd = libc.func('long syscall(long, int, int, uint32_t)');
const ioctl = libc.func('int ioctl(int, unsigned long, void *)');
const shutdown = libc.func('int shutdown(int, int)');
const setns = libc.func('int setns(int, int)');
const socket = libc.func('int socket(int, int, int)');
const getsockopt = libc.func('int getsockopt(int, int, int, void *, void *)');
const setsockopt = libc.func('int setsockopt(int, int, int, const void *, uint32_t)');
const bind = libc.func('int bind(int, const void *, uint32_t)');
const send = libc.func('long send(int, const void *, size_t, int)');
const recv = libc.func('long recv(int, void *, size_t, int)');

/** The number of bpf(2) differs by architecture. Newer system calls have one number everywhere. */
const BPF_CALLS: Readonly<Partial<Record<NodeJS.Architecture, number>>> = {
  x64: 321,
  arm64: 280,
  riscv64: 280,
  arm: 386,
  ia32: 357,
};
const [FSOPEN, FSCONFIG, FSMOUNT] = [430, 431, 432];
const [PIDFD_OPEN, PIDFD_GETFD] = [434, 438];
const [IPPROTO_TCP, TCP_INFO, TCP_INFO_BYTES, SIOCINQ, SHUT_RDWR] = [6, 11, 148, 0x541b, 2];
const CREATE = 6; // FSCONFIG_CMD_CREATE
const CLONE_NEWNET = 0x4000_0000;
const [AF_NETLINK, SOCK_RAW, SOCK_CLOEXEC, NETLINK_SOCK_DIAG] = [16, 3, 0o2000000, 4];
const [AF_PACKET, SOCK_DGRAM, ETH_P_ALL, MSG_DONTWAIT] = [17, 2, 3, 0x40];
const [SOL_SOCKET, SO_RCVBUF, SO_ATTACH_FILTER, SO_NETNS_COOKIE] = [1, 8, 26, 71];
const [SOL_PACKET, PACKET_IGNORE_OUTGOING] = [263, 23];
/** Larger than every member of `union bpf_attr` that is used. The kernel ignores trailing zeros. */
const ATTRIBUTES_BYTES = 128;

export class SystemCallError extends Error {
  /** For example `EPERM`. */
  readonly code: string;

  constructor(what: string) {
    const code = getSystemErrorName(-koffi.errno());
    super(`${what}: ${code}`);
    this.code = code;
  }
}

/**
 * Reads a socket cookie, the kernel's unique id for a connection. Cookies count up from 1, so they
 * stay far below 2^53.
 */
export function cookieAt(bytes: Buffer, at: number): number {
  return bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;
}

/** `union bpf_attr`. Some commands write to it. */
export interface BpfAttributes {
  readonly bytes: Buffer;
  readonly pointers: readonly Buffer[];
}

/**
 * Builds a `union bpf_attr` from 32-bit numbers and buffer pointers, each keyed by its byte offset.
 */
export function bpfAttributes(
  numbers: Readonly<Record<number, number>>,
  pointers: Readonly<Record<number, Buffer>> = {},
): BpfAttributes {
  const bytes = Buffer.alloc(ATTRIBUTES_BYTES);
  for (const [at, value] of Object.entries(numbers)) bytes.writeUInt32LE(value, Number(at));
  for (const [at, buffer] of Object.entries(pointers))
    bytes.writeBigUInt64LE(BigInt(koffi.address(buffer)), Number(at));
  return { bytes, pointers: Object.values(pointers) };
}

/** The kernel reads and writes these buffers, so they must not be collected during the call. */
const inUse: Buffer[] = [];

/** Calls bpf(2). `what` describes the action in the error. */
export function bpf(what: string, command: number, { bytes, pointers }: BpfAttributes): number {
  const number = BPF_CALLS[process.arch];
  if (number === undefined) throw new Error(`eBPF on ${process.arch} is not supported`);
  inUse.push(...pointers);
  try {
    return checked(what, bpfCall(number, command, bytes, bytes.length));
  } finally {
    inUse.length = 0;
  }
}

function checked(what: string, result: number | bigint): number {
  if (result < 0) throw new SystemCallError(what);
  return Number(result);
}

/**
 * Opens the root v2 cgroup that is visible to this process. This needs no mounted hierarchy, so it
 * also works where only v1 is mounted.
 */
export function openCgroupRoot(): number {
  const context = checked('fsopen', fsopen(FSOPEN, 'cgroup2', 0));
  try {
    checked('fsconfig', fsconfig(FSCONFIG, context, CREATE, null, null, 0));
    const mount = checked('fsmount', fsmount(FSMOUNT, context, 0, 0));
    try {
      return openSync(`/proc/self/fd/${mount}/.`, 'r');
    } finally {
      closeSync(mount);
    }
  } finally {
    closeSync(context);
  }
}

/** A netlink socket that lists the connections in one network namespace (sock_diag(7)). */
export interface DiagnosisSocket {
  readonly fd: number;
  /** The cookie of the namespace: its unique number in the kernel. */
  readonly namespace: bigint;
}

/** Opens a sock_diag socket in the network namespace of the process. */
export function openDiagnosisSocket(pid: number): DiagnosisSocket {
  return inNetworkOf(pid, diagnosisSocket);
}

/**
 * Opens a socket that gets a copy of each incoming packet in the network namespace of the process,
 * from its IP header on, if the classic BPF program `filter` accepts the packet.
 */
export function openPacketSocket(pid: number, filter: Buffer, queueBytes: number): number {
  // With protocol 0, the socket receives nothing until it is bound, and by then it has its filter.
  const fd = inNetworkOf(pid, () =>
    checked('opening a packet socket', socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, 0)),
  );
  const set = (level: number, name: number, value: ArrayBufferView) =>
    checked('setsockopt', setsockopt(fd, level, name, value, value.byteLength));
  // `struct sock_fprog` is a length and a pointer, each as wide as a pointer.
  const program = [BigInt(filter.length / 8), BigInt(koffi.address(filter))];
  const isWide = koffi.sizeof('void *') === 8;
  const address = Buffer.alloc(20); // struct sockaddr_ll, for all interfaces
  address.writeUInt16LE(AF_PACKET, 0);
  address.writeUInt16BE(ETH_P_ALL, 2);
  inUse.push(filter);
  try {
    const words = isWide ? BigUint64Array.from(program) : Uint32Array.from(program, Number);
    set(SOL_SOCKET, SO_ATTACH_FILTER, words);
    set(SOL_SOCKET, SO_RCVBUF, Uint32Array.of(queueBytes));
    set(SOL_PACKET, PACKET_IGNORE_OUTGOING, Uint32Array.of(1));
    checked('bind', bind(fd, address, address.length));
    return fd;
  } catch (error) {
    closeSync(fd);
    throw error;
  } finally {
    inUse.length = 0;
  }
}

/** Receives a packet into the buffer. Returns false if none is waiting. */
export function receiveWaiting(fd: number, buffer: Buffer): boolean {
  return recv(fd, buffer, buffer.length, MSG_DONTWAIT) > 0;
}

function inNetworkOf<Opened>(pid: number, open: () => Opened): Opened {
  const own = openSync('/proc/thread-self/ns/net', 'r');
  try {
    const target = openSync(`/proc/${pid}/ns/net`, 'r');
    try {
      checked('setns', setns(target, CLONE_NEWNET));
    } finally {
      closeSync(target);
    }
    // Only this thread has changed its namespace, and it runs no other code until it has switched
    // back.
    try {
      return open();
    } finally {
      assert(setns(own, CLONE_NEWNET) === 0, 'this thread returns to its network namespace');
    }
  } finally {
    closeSync(own);
  }
}

function diagnosisSocket(): DiagnosisSocket {
  const fd = checked('socket', socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG));
  const cookie = Buffer.alloc(8);
  const length = Buffer.from([cookie.length, 0, 0, 0]);
  if (getsockopt(fd, SOL_SOCKET, SO_NETNS_COOKIE, cookie, length) === 0)
    return { fd, namespace: cookie.readBigUInt64LE() };
  const error = new SystemCallError('getsockopt');
  closeSync(fd);
  throw error;
}

export function sendMessage({ fd }: DiagnosisSocket, message: Buffer): void {
  checked('send', send(fd, message, message.length, 0));
}

/** Waits for a message, and returns the part of the buffer that it fills. */
export function receiveMessage({ fd }: DiagnosisSocket, buffer: Buffer): Buffer {
  return buffer.subarray(0, checked('recv', recv(fd, buffer, buffer.length, 0)));
}

/** Duplicates a file descriptor of another process. Needs Linux 5.6 and the right to trace it. */
export function duplicateDescriptor(pid: number, fd: number): number {
  const pidfd = checked('pidfd_open', pidfdOpen(PIDFD_OPEN, pid, 0));
  try {
    return checked('pidfd_getfd', pidfdGetfd(PIDFD_GETFD, pidfd, fd, 0));
  } finally {
    closeSync(pidfd);
  }
}

/** Reads a socket's `struct tcp_info`, and how many received bytes its program has not read. */
export function readTcpState(fd: number): { readonly info: Buffer; readonly unreadBytes: number } {
  const [info, unread] = [Buffer.alloc(TCP_INFO_BYTES), Buffer.alloc(4)];
  checked('ioctl', ioctl(fd, SIOCINQ, unread));
  checked('getsockopt', getsockopt(fd, IPPROTO_TCP, TCP_INFO, info, Uint32Array.of(info.length)));
  return { info, unreadBytes: unread.readInt32LE() };
}

/** Ends both directions of a connection. It fails only if the connection has ended already. */
export function shutDown(fd: number): void {
  shutdown(fd, SHUT_RDWR);
}
