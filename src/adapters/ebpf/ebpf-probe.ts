/**
 * Measures users' round-trip times with an eBPF program in the kernel, which records each
 * connection that has changed. An idle connection costs nothing.
 *
 * The program is attached to the root cgroup rather than to the cgroups of the instances, because a
 * socket stays in the cgroup in which it was created, and an instance may run without a v2 cgroup.
 * The kernel removes the program and its maps when this process closes them or exits.
 */
import { closeSync } from 'node:fs';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type {
  LatencyProbe,
  UserConnections,
  UserRoundTrip,
  WatchedInstance,
} from '../../ports/latency-probe.ts';
import {
  bpf,
  bpfAttributes,
  type DiagnosisSocket,
  openCgroupRoot,
  openDiagnosisSocket,
} from './kernel.ts';
import { ConnectionMap, PortMap } from './maps.ts';
import { listConnections, type OpenConnection } from './older-connections.ts';
import { assembleProgram } from './program.ts';

const PROG_LOAD = 5;
const LINK_CREATE = 28;
const SOCK_OPS = 13; // BPF_PROG_TYPE_SOCK_OPS
const CGROUP_SOCK_OPS = 3; // BPF_CGROUP_SOCK_OPS

interface Watched {
  readonly socket: DiagnosisSocket;
  readonly ports: readonly number[];
  readonly changes: ConnectionMap;
  /** The addresses of the open connections that the program has seen, by their cookies. */
  readonly connected: Map<number, string>;
  /**
   * Open connections that predate the program, so it has not seen them. Null until they have been
   * listed.
   */
  older: ReadonlyMap<number, OpenConnection> | null;
}

export class EbpfLatencyProbe implements LatencyProbe {
  readonly #ports: PortMap;
  /** The kernel runs the program as long as this descriptor is open. */
  readonly #link: number;
  readonly #watched = new Map<string, Watched>();

  private constructor(ports: PortMap, link: number) {
    this.#ports = ports;
    this.#link = link;
  }

  /** Needs root and Linux 5.15. Throws if the kernel refuses the program. */
  static open(): EbpfLatencyProbe {
    const ports = new PortMap();
    try {
      return new EbpfLatencyProbe(ports, attach(assembleProgram(ports.fd)));
    } catch (error) {
      ports.close();
      throw error;
    }
  }

  async watch({ id, pid, ports }: WatchedInstance): Promise<void> {
    await this.unwatch(id);
    try {
      const watched = beginWatch(pid, ports);
      this.#watched.set(id, watched);
      for (const port of ports) this.#ports.add(watched.socket.namespace, port, watched.changes);
    } catch (error) {
      await this.unwatch(id);
      throw new CodedError('users_unmeasurable', (error as Error).message, [], error);
    }
  }

  async unwatch(id: string): Promise<void> {
    const watched = this.#watched.get(id);
    if (watched === undefined) return;
    this.#watched.delete(id);
    const { changes, ports, socket } = watched;
    for (const port of ports) this.#ports.remove(socket.namespace, port, changes);
    changes.close();
    closeSync(socket.fd);
  }

  async read(id: string): Promise<UserConnections> {
    const watched = this.#watched.get(id);
    if (watched === undefined) return { connected: [], roundTrips: [] };
    const roundTrips = [...readChanges(watched), ...readOlder(watched)];
    const older = [...(watched.older?.values() ?? [])].map(({ address }) => address);
    return { connected: [...new Set([...watched.connected.values(), ...older])], roundTrips };
  }

  async close(): Promise<void> {
    for (const id of [...this.#watched.keys()]) await this.unwatch(id);
    closeSync(this.#link);
    this.#ports.close();
  }
}

function attach(program: Buffer): number {
  const code = { 8: program, 16: Buffer.from('Apache-2.0\0') };
  const kind = { 0: SOCK_OPS, 4: program.length / 8, 68: CGROUP_SOCK_OPS };
  const loaded = bpf('loading the program', PROG_LOAD, bpfAttributes(kind, code));
  try {
    const group = openCgroupRoot();
    try {
      const link = bpfAttributes({ 0: loaded, 4: group, 8: CGROUP_SOCK_OPS });
      return bpf('attaching the program', LINK_CREATE, link);
    } finally {
      closeSync(group);
    }
  } finally {
    closeSync(loaded);
  }
}

function beginWatch(pid: number, ports: readonly number[]): Watched {
  const changes = new ConnectionMap();
  try {
    return { socket: openDiagnosisSocket(pid), ports, changes, connected: new Map(), older: null };
  } catch (error) {
    changes.close();
    throw error;
  }
}

function readChanges(watched: Watched): readonly UserRoundTrip[] {
  const { connected } = watched;
  const changes = watched.changes.takeAll(connected);
  if (changes.length >= limits.changedConnections) {
    // The map was full, so some changes were lost. Forget the known connections and list them
    // again.
    connected.clear();
    watched.older = null;
  }
  return changes.flatMap(({ address, cookie, isClosed, roundTripUs }) => {
    const isKnown = connected.has(cookie) || watched.older?.has(cookie);
    if (isClosed) connected.delete(cookie);
    else connected.set(cookie, address);
    const roundTrips = roundTripOf(address, roundTripUs);
    return isKnown ? roundTrips : roundTrips.map((one) => ({ ...one, isNew: true as const }));
  });
}

/**
 * Returns new round-trip measurements for the open connections that the eBPF program has not seen.
 * Stops querying the kernel once all of those have closed.
 */
function readOlder(watched: Watched): readonly UserRoundTrip[] {
  const { connected, older, ports, socket } = watched;
  if (older?.size === 0) return [];
  const found = ports
    .flatMap((port) => listConnections(socket, port))
    .filter(({ cookie }) => !connected.has(cookie) && (older === null || older.has(cookie)));
  watched.older = new Map(found.map((one) => [one.cookie, one]));
  return found.flatMap(({ address, bytesAcknowledged, cookie, roundTripUs }) =>
    bytesAcknowledged === older?.get(cookie)?.bytesAcknowledged
      ? []
      : roundTripOf(address, roundTripUs),
  );
}

/** The kernel reports 0 until it has measured a round trip. */
function roundTripOf(address: string, roundTripUs: number): readonly UserRoundTrip[] {
  return roundTripUs === 0 ? [] : [{ address, latencyMs: roundTripUs / 1_000 }];
}
