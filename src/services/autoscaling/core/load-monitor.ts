/**
 * Measures the load of a node's autoscaled instances, and adds it to their reports. Without such an
 * instance it does nothing.
 */
import type { AgentInput, EmitEffect } from '../../../core/agent/contract.ts';
import type { InstanceOnNode } from '../../../core/agent/instance-on-node.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { type Autoscale, type InstanceLoad, LOAD_METRICS } from '../../../core/model/autoscale.ts';

const SAMPLES_PER_WINDOW = 6;
const INTERVAL_MIN_MS = 1_000;
const INTERVAL_MAX_MS = 10_000;
/** A smaller change, as a fraction of the target, is not worth a message. */
const REPORTED_STEP = 0.02;

export interface LoadSample {
  /** When the sample was taken, on a clock that never jumps. */
  readonly elapsedMs: number;
  /** The cumulative CPU time. */
  readonly cpuMs: number | undefined;
  readonly connections: number | undefined;
}

export class LoadMonitor {
  readonly #instances: ReadonlyMap<string, InstanceOnNode>;
  readonly #emit: EmitEffect;
  #isMeasuring = false;
  #latestMs = Number.NEGATIVE_INFINITY;
  #nextAtMs = Number.POSITIVE_INFINITY;

  constructor(instances: ReadonlyMap<string, InstanceOnNode>, emit: EmitEffect) {
    this.#instances = instances;
    this.#emit = emit;
  }

  measureWhenDue(nowMs: number): void {
    if (this.#isMeasuring) return;
    const assignments = [];
    let intervalMs = Number.POSITIVE_INFINITY;
    for (const { assignment, isReady } of this.#instances.values()) {
      const { autoscale } = assignment.spec;
      if (!autoscale || !isReady) continue;
      assignments.push(assignment);
      intervalMs = Math.min(intervalMs, intervalMsOf(autoscale));
    }
    this.#nextAtMs = assignments.length > 0 ? this.#latestMs + intervalMs : Infinity;
    // If the clock was set back, do not wait.
    if (assignments.length === 0 || (nowMs < this.#nextAtMs && nowMs >= this.#latestMs)) return;
    this.#isMeasuring = true;
    this.#latestMs = nowMs;
    this.#emit({ type: 'sampleLoads', assignments });
  }

  nextMeasurementMs(): number {
    return this.#isMeasuring ? Number.POSITIVE_INFINITY : this.#nextAtMs;
  }

  sampled({ samples }: Extract<AgentInput, { type: 'loadsSampled' }>): void {
    this.#isMeasuring = false;
    for (const [id, sample] of samples) {
      const instance = this.#instances.get(id);
      if (!instance?.isReady) continue;
      const { autoscale, resources } = instance.assignment.spec;
      if (!autoscale) continue;
      const cpu = cpuPercentOf(instance.loadSample, sample, resources.cpu);
      const load = { cpu, connections: sample.connections };
      instance.loadSample = sample;
      if (hasChanged(autoscale, instance.report.load ?? {}, load)) instance.reportLoad(load);
    }
  }
}

function intervalMsOf({ upAfter }: Autoscale): number {
  return Math.min(Math.max(upAfter / SAMPLES_PER_WINDOW, INTERVAL_MIN_MS), INTERVAL_MAX_MS);
}

function cpuPercentOf(before: LoadSample | null, now: LoadSample, cores: number) {
  if (before?.cpuMs === undefined || now.cpuMs === undefined) return undefined;
  const reservedMs = (now.elapsedMs - before.elapsedMs) * cores;
  // The counter falls if a process has exited and taken its CPU time with it.
  if (reservedMs <= 0 || now.cpuMs < before.cpuMs) return undefined;
  return Math.min(Math.round((100 * (now.cpuMs - before.cpuMs)) / reservedMs), limits.reportedLoad);
}

function hasChanged(rules: Autoscale, before: InstanceLoad, now: InstanceLoad): boolean {
  return LOAD_METRICS.some((metric) => {
    const [from, to] = [before[metric], now[metric]];
    if (from === undefined || to === undefined) return from !== to;
    return Math.abs(to - from) > (rules[metric] ?? 0) * REPORTED_STEP;
  });
}
