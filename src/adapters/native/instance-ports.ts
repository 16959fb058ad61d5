import type { PortSpec } from '../../core/model/spec/service.ts';
import type { ListeningProcess } from '../../ports/runtime.ts';
import type { NativeInstance } from '../shared/supervisor/instance.ts';
import { isAlive } from '../shared/supervisor/run.ts';
import type { Launcher } from './launcher.ts';
import type { Listeners } from './linux/listeners.ts';

/** The ports on which the instance is not listening. Empty if that cannot be determined. */
export async function closedPortsOf(
  instance: NativeInstance | undefined,
  ports: readonly PortSpec[],
  listeners: Listeners,
  launcher: Launcher,
): Promise<readonly string[]> {
  if (instance?.run && launcher.closedPorts) return launcher.closedPorts(instance, ports);
  const run = instance?.run ?? null;
  const seen = run === null ? null : await listeners.portsOf(run.pid, run.uid);
  // The ports of a process that has exited cannot be read, and count as closed.
  const listening = run === null || !isAlive(run) ? new Set<number>() : seen;
  if (listening === null) return [];
  return ports.flatMap(({ name }) => {
    const port = portOf(instance, name);
    return listening.has(port) ? [] : `${name} (tcp/${port})`;
  });
}

/**
 * Returns the instance's main process and the ports on which it listens. Null if the instance is
 * not running.
 */
export function listeningProcessOf(
  instance: NativeInstance | undefined,
  ports: readonly PortSpec[],
): ListeningProcess | null {
  const run = instance?.run ?? null;
  if (run === null || !isAlive(run)) return null;
  return { pid: run.pid, ports: ports.map(({ name }) => portOf(instance, name)) };
}

export function portOf(instance: NativeInstance | undefined, name: string): number {
  return instance?.endpoints.find((endpoint) => endpoint.name === name)?.port ?? 0;
}
