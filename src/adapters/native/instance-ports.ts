import type { PortSpec } from '../../core/model/spec/service.ts';
import type { ListeningProcess } from '../../ports/runtime.ts';
import type { NativeInstance } from './instance.ts';
import type { Launcher } from './launcher.ts';
import type { Listeners } from './linux/listeners.ts';
import { isAlive } from './run.ts';

/** The ports on which the instance does not listen. None if that cannot be seen. */
export async function closedPortsOf(
  instance: NativeInstance | undefined,
  ports: readonly PortSpec[],
  listeners: Listeners,
  launcher: Launcher,
): Promise<readonly string[]> {
  if (instance?.run && launcher.closedPorts) return launcher.closedPorts(instance, ports);
  const run = instance?.run ?? null;
  const seen = run === null ? null : await listeners.portsOf(run.pid, run.uid);
  // The ports of an ended process cannot be read. They count as closed.
  const listening = run === null || !isAlive(run) ? new Set<number>() : seen;
  if (listening === null) return [];
  return ports.flatMap(({ name }) => {
    const port = portOf(instance, name);
    return listening.has(port) ? [] : `${name} (tcp/${port})`;
  });
}

/** The leader of the instance. Null if it does not run. */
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
