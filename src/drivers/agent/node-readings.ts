/**
 * Measures once a minute what the node and its instances use, for the history at the parent. It
 * has no timer: the driver calls it when it wakes up.
 */
import type { Agent } from '../../core/agent/agent.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { requirementOf } from '../../core/capacity/vectors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { type NodeUse, READING_MS } from '../../core/model/messages/node-use.ts';
import type { ChildReadings } from '../../core/model/messages/readings.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Meter } from '../../ports/meter.ts';
import type { NodeRuntimes } from './node-runtimes.ts';

/**
 * CPU usage is the difference between two samples, so a new instance is measured twice, this far
 * apart.
 */
const NEW_INSTANCE_MS = 3_000;

export interface NodeReadingsComponents {
  readonly clock: Clock;
  readonly meter: Pick<Meter, 'nodeUse'>;
  readonly runtimes: Pick<NodeRuntimes, 'get'>;
  readonly core: Pick<Agent, 'assignments' | 'reports'>;
}

interface InstanceSample {
  readonly cpuMs: number;
  readonly atMs: number;
  /** The usage since the previous sample. Null for an instance's first sample. */
  readonly reading: ChildReadings['instances'][number] | null;
}

export class NodeReadings {
  readonly #components: NodeReadingsComponents;
  #minute = 0;
  #use: NodeUse = { cpu: 0, memory: 0, disk: 0 };
  /** The samples by instance. Null if the instance could not be measured. */
  #samples = new Map<string, InstanceSample | null>();
  #checkedMs = Number.NEGATIVE_INFINITY;
  #isMeasuring = false;
  #unsent: ChildReadings | undefined;

  constructor(components: NodeReadingsComponents) {
    this.#components = components;
  }

  /**
   * Returns the new readings. The node is measured on the minute, so each minute has one reading.
   */
  take(): { readonly use: NodeUse | undefined; readonly readings: ChildReadings | undefined } {
    const { clock, meter } = this.#components;
    const minute = Math.floor(clock.nowMs() / READING_MS);
    const isNewMinute = minute !== this.#minute;
    this.#minute = minute;
    if (isNewMinute) this.#use = meter.nodeUse();
    if (isNewMinute || clock.elapsedMs() - this.#checkedMs >= NEW_INSTANCE_MS) {
      this.#checkedMs = clock.elapsedMs();
      const instances = this.#running();
      const isDue = instances.some(({ id }) => isNewMinute || this.#isNew(id));
      if (isDue && !this.#isMeasuring) void this.#measure(instances, isNewMinute);
      else if (instances.length === 0 && this.#samples.size > 0) this.#forget();
    }
    const readings = this.#unsent;
    this.#unsent = undefined;
    return { use: isNewMinute ? this.#use : undefined, readings };
  }

  #running(): readonly Assignment[] {
    const { assignments, reports } = this.#components.core;
    const running = assignments.filter(({ id }) => reports.get(id)?.state === 'RUNNING');
    return running.slice(0, limits.instanceReadings);
  }

  #isNew(id: string): boolean {
    return !this.#samples.has(id) || this.#samples.get(id)?.reading === null;
  }

  #forget(): void {
    this.#samples.clear();
    this.#unsent = { instances: [] };
  }

  /** Measures one instance at a time, so that the node stays responsive. Never rejects. */
  async #measure(assignments: readonly Assignment[], isNewMinute: boolean): Promise<void> {
    this.#isMeasuring = true;
    const samples = new Map<string, InstanceSample | null>();
    for (const assignment of assignments) {
      const { id } = assignment;
      const isDue = isNewMinute || this.#isNew(id);
      samples.set(id, isDue ? await this.#sample(assignment) : (this.#samples.get(id) ?? null));
    }
    this.#samples = samples;
    this.#isMeasuring = false;
    const instances = [...samples.values()].flatMap((sample) => sample?.reading ?? []);
    if (instances.length > 0) this.#unsent = { instances };
  }

  async #sample({ id, spec }: Assignment): Promise<InstanceSample | null> {
    const { clock, runtimes } = this.#components;
    const measure = async () => runtimes.get(spec.runtime).measure(id);
    const measured = await measure().catch(() => null);
    if (measured === null) return null;
    const { cpuMs, memoryBytes } = measured;
    const atMs = clock.elapsedMs();
    const before = this.#samples.get(id);
    if (!before || atMs <= before.atMs) return { cpuMs, atMs, reading: null };
    const reserved = requirementOf(spec);
    const reading = {
      id,
      // Clamp at zero, because the CPU time counter resets when an instance restarts.
      cpuMilli: Math.round((1000 * Math.max(0, cpuMs - before.cpuMs)) / (atMs - before.atMs)),
      totalCpuMilli: reserved.cpuMilli,
      memoryBytes,
      totalMemoryBytes: reserved.memoryBytes,
      diskPercent: this.#use.disk,
      loadPercent: this.#use.load ?? this.#use.cpu,
    };
    return { cpuMs, atMs, reading };
  }
}
