/**
 * What happens to instances while the parent is offline.
 *
 * Maintains agent/survive-link-loss: nothing happens, unless a service sets `stopOnNodeAfter`. Such
 * an instance is suspended after that time, and starts again when the parent responds.
 *
 * After a restart of tendril or a reboot, the node does not know how long the parent has been
 * offline, because nothing is written to disk meanwhile and the clock may be wrong. It may have
 * been too long, so such an instance waits for the parent unless it is still running.
 */
import type { InstanceOnNode } from './instance-on-node.ts';

export class ParentAbsence {
  /** When the parent went offline, or null while there is a link. */
  #sinceMs: number | null = null;

  /**
   * Records that the parent has gone offline. Further connection failures do not change the start
   * time.
   */
  begin(sinceMs: number): void {
    this.#sinceMs ??= sinceMs;
  }

  /** Call this when tendril starts, with the instances that it has restored. */
  beginUnknown(instances: Iterable<InstanceOnNode>, nowMs: number): void {
    this.begin(nowMs);
    for (const instance of instances)
      if (!instance.isProcessRunning && hasLimit(instance)) instance.isSuspended = true;
  }

  end(): void {
    this.#sinceMs = null;
  }

  durationMs(nowMs: number): number {
    return nowMs - (this.#sinceMs ?? nowMs);
  }

  suspendWhenDue(instance: InstanceOnNode, nowMs: number): void {
    if (nowMs >= this.suspendsAtMs(instance)) instance.isSuspended = true;
  }

  /**
   * The time at which the instance will be suspended. Infinite if it may keep running, or is
   * already suspended.
   */
  suspendsAtMs({ assignment, isSuspended }: InstanceOnNode): number {
    const limitMs = assignment.spec.disconnect.stopOnNodeAfter;
    return limitMs === undefined || this.#sinceMs === null || isSuspended
      ? Number.POSITIVE_INFINITY
      : this.#sinceMs + limitMs;
  }
}

function hasLimit({ assignment }: InstanceOnNode): boolean {
  return assignment.spec.disconnect.stopOnNodeAfter !== undefined;
}
