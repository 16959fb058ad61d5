/**
 * Finds the TCP ports on which programs listen. It reads /proc instead of connecting, so programs
 * do not notice.
 *
 * For each read the kernel walks its whole table of connections, which takes 5 ms on a machine with
 * 24 GB of memory. So reads happen in Node's thread pool, concurrent requests for one network
 * namespace share a read, and reading takes at most a tenth of the time.
 */
import { readlinkSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { sleep } from '../../../async/sleep.ts';
import type { Clock } from '../../../ports/clock.ts';

/**
 * Matches a listening socket (state 0A) in a /proc TCP table. The columns are `sl  local_address
 * rem_address  st tx_queue:rx_queue tr:tm->when retrnsmt  uid` (proc(5)).
 */
const LISTENING =
  /^ *\d+: ([0-9A-F]+):([0-9A-F]{4}) [0-9A-F]+:[0-9A-F]{4} 0A [0-9A-F]+:[0-9A-F]+ [0-9A-F]+:[0-9A-F]+ [0-9A-F]+ +(\d+) /gm;
/** 127.0.0.0/8, also mapped to IPv6, and ::1. The tables print each 32-bit word little-endian. */
const LOOPBACK = /^(?:(?:0{16}FFFF0000)?[0-9A-F]{6}7F|0{24}01000000)$/;
const REST_PER_READ = 9;

interface Listener {
  readonly port: number;
  readonly uid: number;
  readonly isLoopback: boolean;
}

interface SharedRead {
  /** The process whose socket tables are read. */
  readonly pid: number;
  readonly listeners: Promise<readonly Listener[] | null>;
}

export class Listeners {
  readonly #clock: Clock;
  /** The next read of each network namespace, which has not begun yet. */
  readonly #next = new Map<string, SharedRead>();
  #restUntilMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * The listening ports in the process's network namespace, over IPv4 and IPv6, as of some time
   * after the call. Null if they cannot be read. With `uid`, returns only the ports on which that
   * user listens. Root's ports are then excluded, because an instance with its own user id gets no
   * socket from root, and other services of the machine listen as root. The value of a port is
   * false if it is open only on a loopback address.
   */
  async portsOf(
    pid: number,
    uid: number | null = null,
  ): Promise<ReadonlyMap<number, boolean> | null> {
    const namespace = namespaceOf(pid);
    if (namespace === null) return null;
    const next = this.#next.get(namespace) ?? this.#startRead(namespace, pid);
    const listeners = await next.listeners;
    // The shared read used another request's process, which exited before its tables were read.
    if (listeners === null && next.pid !== pid) return this.portsOf(pid, uid);
    if (listeners === null) return null;
    const ports = new Map<number, boolean>();
    for (const { isLoopback, port, uid: owner } of listeners)
      if (uid === null || owner === uid) ports.set(port, ports.get(port) || !isLoopback);
    return ports;
  }

  #startRead(namespace: string, pid: number): SharedRead {
    const listeners = this.#rest().then(() => {
      this.#next.delete(namespace);
      return this.#read(pid);
    });
    const read = { pid, listeners };
    this.#next.set(namespace, read);
    return read;
  }

  async #rest(): Promise<void> {
    const restMs = this.#restUntilMs - this.#clock.elapsedMs();
    if (restMs > 0) await sleep(this.#clock, restMs);
  }

  async #read(pid: number): Promise<readonly Listener[] | null> {
    const beganMs = this.#clock.elapsedMs();
    // Without IPv6 there is no tcp6.
    const read = await Promise.allSettled(
      ['tcp', 'tcp6'].map((name) => readFile(`/proc/${pid}/net/${name}`, 'latin1')),
    );
    const endedMs = this.#clock.elapsedMs();
    this.#restUntilMs = Math.max(this.#restUntilMs, endedMs + REST_PER_READ * (endedMs - beganMs));
    const tables = read.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
    if (tables.length === 0) return null;
    return tables.flatMap((table) =>
      [...table.matchAll(LISTENING)].map(([, address = '', port = '', uid]) => ({
        port: Number.parseInt(port, 16),
        uid: Number(uid),
        isLoopback: LOOPBACK.test(address),
      })),
    );
  }
}

function namespaceOf(pid: number): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`);
  } catch {
    return null;
  }
}
