/** Reads the CPU time and the open connections of autoscaled instances. */
import type { AgentInput } from '../../../core/agent/contract.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import type { Assignment } from '../../../core/model/messages/messages.ts';
import type { NodeRuntimes } from '../../../drivers/agent/node-runtimes.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ListeningProcess } from '../../../ports/runtime.ts';
import type { LoadSample } from '../core/load-monitor.ts';

export interface LoadSamplerComponents {
  readonly clock: Clock;
  readonly runtimes: Pick<NodeRuntimes, 'get'>;
  /** Counts the established TCP connections to the ports. Rejects if they cannot be read. */
  readonly countConnections: (listener: ListeningProcess) => Promise<number>;
}

/** Samples one instance at a time, so that the node stays responsive. Never rejects. */
export async function sampleLoads(
  components: LoadSamplerComponents,
  assignments: readonly Assignment[],
): Promise<AgentInput> {
  const samples = new Map<string, LoadSample>();
  for (const one of assignments) {
    const connections = await readConnections(components, one).catch(() => undefined);
    const cpuMs = await readCpuMs(components, one).catch(() => undefined);
    samples.set(one.id, { elapsedMs: components.clock.elapsedMs(), cpuMs, connections });
  }
  return { type: 'loadsSampled', samples };
}

async function readCpuMs({ runtimes }: LoadSamplerComponents, { id, spec }: Assignment) {
  if (spec.autoscale?.cpu === undefined) return undefined;
  return (await runtimes.get(spec.runtime).measure(id))?.cpuMs;
}

async function readConnections(components: LoadSamplerComponents, { id, spec }: Assignment) {
  if (spec.autoscale?.connections === undefined) return undefined;
  const ports = spec.ports.filter(({ protocol }) => protocol === 'tcp');
  const listener = await components.runtimes.get(spec.runtime).listeningProcess(id, ports);
  if (!listener) return undefined;
  return Math.min(await components.countConnections(listener), limits.reportedLoad);
}
