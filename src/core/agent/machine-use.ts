/**
 * The machine's resource usage, as nodes report it with self-organising services. Each figure is
 * the median of the last few seconds, and changes in steps of ten percent.
 */

import { MovingWindow } from '../../services/self-organising/core/moving-window.ts';
import {
  MEASURED_RESOURCES,
  type MeasuredResource,
  type ResourceUse,
} from '../model/spec/self-organising.ts';

/**
 * The usage limits in percent. Above them the machine is overloaded, and users should be sent
 * elsewhere.
 */
export type OverloadLimits = Readonly<Record<MeasuredResource, number>>;

export const OVERLOAD_LIMITS: OverloadLimits = { cpu: 85, memory: 90, disk: 95, gpu: 90 };

const STEP = 10;
/** An overload ends when usage is this far below the limit. */
const RECOVERY = 10;

export interface MachineUse {
  readonly resources: ResourceUse;
  /** The resource that is above its limit, if any. */
  readonly overload: MeasuredResource | undefined;
}

export class MachineUseHistory {
  readonly #limits: OverloadLimits;
  readonly #windows: Readonly<Record<MeasuredResource, MovingWindow>> = {
    cpu: new MovingWindow(),
    memory: new MovingWindow(),
    disk: new MovingWindow(),
    gpu: new MovingWindow(),
  };
  #latest: MachineUse = { resources: { cpu: 0, memory: 0, disk: 0 }, overload: undefined };

  constructor(overload: Partial<OverloadLimits> = {}) {
    this.#limits = { ...OVERLOAD_LIMITS, ...overload };
  }

  measured(use: ResourceUse, nowMs: number): MachineUse {
    const { overload, resources } = this.#latest;
    for (const resource of MEASURED_RESOURCES) {
      const percent = use[resource];
      if (percent !== undefined) this.#windows[resource].add(percent, nowMs);
    }
    const figure = (resource: MeasuredResource) =>
      inSteps(this.#windows[resource].median(nowMs, 1) ?? 0, resources[resource]);
    const figures = { cpu: figure('cpu'), memory: figure('memory'), disk: figure('disk') };
    const isOverloaded = (resource: MeasuredResource) => {
      const limit = this.#limits[resource] - (resource === overload ? RECOVERY : 0);
      // Use the median, because a starting program can briefly use all of a resource.
      return (this.#windows[resource].median(nowMs) ?? 0) > limit;
    };
    this.#latest = {
      resources: use.gpu === undefined ? figures : { ...figures, gpu: figure('gpu') },
      overload:
        overload !== undefined && isOverloaded(overload)
          ? overload
          : MEASURED_RESOURCES.find(isOverloaded),
    };
    return this.#latest;
  }
}

function inSteps(percent: number, before: number | undefined): number {
  if (before !== undefined && Math.abs(percent - before) < STEP) return before;
  return Math.round(percent / STEP) * STEP;
}
