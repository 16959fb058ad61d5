/**
 * Finds the ports on which a container listens. The check looks inside the container, because
 * Docker's proxy listens outside before the program does.
 */
import { readFileSync } from 'node:fs';
import type { Endpoint } from '../../../core/model/messages/messages.ts';
import type { PortSpec } from '../../../core/model/spec/service.ts';
import type { ListeningProcess } from '../../../ports/runtime.ts';

/**
 * Returns the TCP ports on which programs listen in the network namespace of a process; null when
 * they cannot be read. The value of a port is false if it is open only on a loopback address.
 */
export type ListeningPorts = (pid: number) => Promise<ReadonlyMap<number, boolean> | null>;

export interface MainProcess {
  /** A part of the path of the container's control group. */
  readonly containerId: string;
  /** 0 if the process has exited. */
  readonly pid: number;
  /** This machine's address in the container's network; '' if there is none. */
  readonly gateway: string;
  readonly endpoints: readonly Endpoint[];
}

/**
 * Returns the ports on which the container is not listening. Empty if that cannot be determined,
 * for example because the container is on another machine. `isEngineLocal` says that the engine's
 * processes are known to be visible here, so that a missing one has exited.
 */
export async function closedPortsOf(
  main: MainProcess,
  ports: readonly PortSpec[],
  listeningPorts: ListeningPorts,
  isEngineLocal: boolean,
): Promise<readonly string[]> {
  const seen = main.pid !== 0 && isHere(main) ? await listeningPorts(main.pid) : null;
  // A busy engine reports an exit seconds late, and the container must not look ready meanwhile.
  const hasExited = main.pid === 0 || (seen === null && isEngineLocal && !isAlive(main.pid));
  const listening = hasExited ? new Set<number>() : seen;
  if (listening === null) return [];
  return ports.flatMap((spec) => {
    const port = portInContainer(main, spec);
    return listening.has(port) ? [] : `${spec.name} (tcp/${port} in the container)`;
  });
}

/** Returns the ports that accept connections from outside the container, or null if unknown. */
export async function openPortsOf(
  main: MainProcess,
  ports: readonly PortSpec[],
  listeningPorts: ListeningPorts,
): Promise<readonly PortSpec[] | null> {
  const seen = main.pid !== 0 && isHere(main) ? await listeningPorts(main.pid) : null;
  return seen && ports.filter((spec) => seen.get(portInContainer(main, spec)));
}

/**
 * Returns the container's main process and the ports on which it listens. Null if the container is
 * not running or is on another machine.
 */
export function listeningProcessOf(
  main: MainProcess,
  ports: readonly PortSpec[],
): ListeningProcess | null {
  if (main.pid === 0 || !isHere(main)) return null;
  const { gateway, pid } = main;
  const published = ports.map((spec) => publishedPort(main, spec));
  return {
    pid,
    ports: ports.map((spec) => portInContainer(main, spec)),
    // The engine's proxy listens in the host's network namespace. Tendril is in that namespace too,
    // so its own pid identifies it.
    proxy: gateway === '' ? undefined : { pid: process.pid, ports: published, address: gateway },
  };
}

function isAlive(pid: number): boolean {
  try {
    return !/^State:\s[ZX]/m.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

function portInContainer(main: MainProcess, spec: PortSpec): number {
  return spec.containerPort ?? publishedPort(main, spec);
}

function publishedPort({ endpoints }: MainProcess, { name }: PortSpec): number {
  return endpoints.find((endpoint) => endpoint.name === name)?.port ?? 0;
}

/**
 * Whether the local process with this pid belongs to the container. The pid of a container on
 * another machine means nothing here.
 */
export function isHere({ containerId, pid }: Pick<MainProcess, 'containerId' | 'pid'>): boolean {
  try {
    return readFileSync(`/proc/${pid}/cgroup`, 'utf8').includes(containerId);
  } catch {
    return false;
  }
}
