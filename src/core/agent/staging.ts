/**
 * Stages an instance: downloads what it needs while the instance that it replaces keeps running
 * (ADR 0024).
 *
 * Maintains agent/staged-never-starts: a staging instance does not start until its parent activates
 * it.
 */
import type { AgentInput } from './contract.ts';
import type { DependencyWait } from './dependencies.ts';
import type { InstanceOnNode } from './instance-on-node.ts';
import type { LifecycleComponents } from './lifecycle.ts';
import { restartBackOffMs } from './restart.ts';

export class InstanceStaging {
  readonly #components: LifecycleComponents;

  constructor(components: LifecycleComponents) {
    this.#components = components;
  }

  /** Whether the instance must not start now. A start also waits for a running download. */
  holdsBack({ assignment, runtimeAssignment, stage }: InstanceOnNode): boolean {
    return runtimeAssignment === null && (assignment.isStaging === true || stage?.isDone === false);
  }

  beginWhenDue(instance: InstanceOnNode, nowMs: number): void {
    if (instance.stage !== null || instance.isPaused(nowMs)) return;
    const { assignment, report } = instance;
    instance.stage = { assignment, isDone: false };
    const hasFailed = instance.state === 'FAILED' && !instance.isVolumeMissing;
    const restarts = report.restarts + (hasFailed ? 1 : 0);
    const reason = report.reason || (assignment.displaces ? DOWNLOADING_TO_PREEMPT : DOWNLOADING);
    instance.setState('SCHEDULED_NODE', nowMs, { reason, restarts });
    this.#components.emit({ type: 'stageInstance', assignment });
  }

  /**
   * Withholds `isStaged` while a dependency is missing or broken. The parent would stop the
   * old instance, and this one could not start.
   */
  followBlocker(instance: InstanceOnNode, blocker: DependencyWait | null, nowMs: number): void {
    if (!instance.stage?.isDone) return;
    if (blocker) instance.reportWait(blocker, nowMs);
    else if (instance.report.isQueued)
      instance.setState('SCHEDULED_NODE', nowMs, {
        reason: stagedReason(instance),
        isStaged: true,
      });
  }

  /** When a failed download is tried again. */
  nextAttemptMs({ isSuspended, nextStartAtMs, stage }: InstanceOnNode): number {
    return stage === null && !isSuspended ? nextStartAtMs : Number.POSITIVE_INFINITY;
  }

  finished(
    { assignment, failure, id }: Extract<AgentInput, { type: 'instanceStaged' }>,
    nowMs: number,
  ): void {
    const { desired, instances, random } = this.#components;
    const instance = instances.get(id);
    if (instance?.stage?.assignment !== assignment) return;
    instance.stage = failure === null ? { assignment, isDone: true } : null;
    instance.isVolumeMissing = failure?.cause === 'volume';
    if (failure === null) {
      instance.failures = 0;
      instance.setState('SCHEDULED_NODE', nowMs, {
        reason: stagedReason(instance),
        restarts: 0,
        isStaged: true,
      });
    } else if (failure.cause === 'node') desired.refuse(instance, failure.reason);
    else {
      instance.failures += 1;
      const pauseMs = restartBackOffMs(instance.failures, assignment.spec.restart, random);
      instance.nextStartAtMs = nowMs + pauseMs;
      // Do not mark an interrupted download as FAILED, because that state counts towards a
      // rollback, which a bad link must not cause.
      const state = failure.cause === 'link' ? 'SCHEDULED_NODE' : 'FAILED';
      instance.setState(state, nowMs, { reason: failure.reason });
    }
  }
}

const DOWNLOADING = 'downloading while the old instance keeps running';
const DOWNLOADING_TO_PREEMPT = 'downloading before it preempts other instances';
const STAGED = 'staged; starts when the old instance has stopped';
const STAGED_TO_PREEMPT = 'staged; starts when the instances that it preempts have stopped';

function stagedReason({ assignment }: InstanceOnNode): string {
  return assignment.displaces ? STAGED_TO_PREEMPT : STAGED;
}
