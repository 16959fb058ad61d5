/**
 * The steps with which a node sends a running virtual machine to another node (ADR 0032). The
 * driver performs one step at a time and reports its outcome.
 *
 * Invariants:
 *  - migration/source-exits-first: The target resumes the guest only after the source's QEMU has
 *    exited.
 *  - migration/failure-keeps-source: After a failure before that point, the guest keeps running at
 *    the source.
 *  - migration/bounded-steps: Each step has a time limit. A guest that cannot be resumed is
 *    terminated, so that it boots.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import type {
  MigrationPhase,
  MigrationReport,
} from '../../../core/model/messages/live-migration.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';

export const SOURCE_STEPS = [
  'connect', // the target checks that the machines are compatible
  'copyDisk',
  'copyMemory', // ends when QEMU has paused the guest
  'copyRest', // ends when the target has confirmed that it has everything
  'handOver', // ends QEMU: the commit point
  'resumeTarget',
] as const;

/** `takeBack` cancels the copies and resumes the guest. `endMachine` terminates QEMU. */
export type SourceStep = (typeof SOURCE_STEPS)[number] | 'takeBack' | 'endMachine';

export interface TransferProgress {
  readonly remainingBytes: number;
  readonly totalBytes: number;
  /** The total number of bytes sent so far. */
  readonly sentBytes: number;
  /** The number of passes that QEMU has started over the memory that the guest has changed. */
  readonly passes: number;
}

/**
 * An outcome names its step, because an abandoned step may finish late. `pauseMs` is the guest's
 * pause so far, as reported by `copyMemory` and `resumeTarget`.
 */
export type SourceInput =
  | {
      readonly type: 'stepFinished';
      readonly step: SourceStep;
      readonly pauseMs?: number | undefined;
    }
  | { readonly type: 'stepFailed'; readonly step: SourceStep; readonly problem: string }
  | { readonly type: 'progressed'; readonly step: SourceStep; readonly progress: TransferProgress }
  /** Interrupted by the user, or because the link closes or tendril stops. */
  | { readonly type: 'interrupted'; readonly problem: string }
  | { readonly type: 'timePassed' };

export type SourceEffect =
  /** Aborts the previous step. `pausedMs` is how long the guest has been paused. */
  | { readonly type: 'perform'; readonly step: SourceStep; readonly pausedMs: number }
  | { readonly type: 'report'; readonly report: MigrationReport }
  /** Always the last effect of a migration. */
  | { readonly type: 'finish' };

const PHASES: Readonly<Partial<Record<SourceStep, MigrationPhase>>> = {
  connect: 'waiting',
  copyDisk: 'disk',
  copyMemory: 'memory',
  copyRest: 'paused',
};

/** Reports are rate-limited, because each one passes through all orchestrators above. */
const REPORT_EACH_MS = 500;

/**
 * QEMU pauses the guest when it expects to send the rest of the memory in this time. An idle guest
 * gets a short pause. A busy one gets a longer pause, so that its migration ends.
 */
export function allowedPauseMs(passes: number): number {
  return 20 * Math.max(passes, 1);
}

export class MigrationSource {
  readonly #id: string;
  /** The current step, or null before the migration starts and after it ends. */
  #step: SourceStep | null = null;
  #deadlineMs = Number.POSITIVE_INFINITY;
  #pausedAtMs: number | null = null;
  #reportedAtMs = 0;
  #sentBytes = 0;
  #problem = '';

  constructor(id: string) {
    this.#id = id;
  }

  begin(nowMs: number): readonly SourceEffect[] {
    return this.#perform('connect', nowMs);
  }

  nextWakeMs(): number {
    return this.#deadlineMs;
  }

  step(nowMs: number, input: SourceInput): readonly SourceEffect[] {
    const step = this.#step;
    if (step === null || ('step' in input && input.step !== step)) return [];
    switch (input.type) {
      case 'stepFinished':
        return this.#finished(step, input.pauseMs, nowMs);
      case 'stepFailed':
        return this.#failed(step, input.problem, nowMs);
      case 'progressed':
        return this.#progressed(step, input.progress, nowMs);
      case 'interrupted':
        return step in PHASES ? this.#failed(step, input.problem, nowMs) : [];
      case 'timePassed':
        if (nowMs < this.#deadlineMs) return [];
        return this.#failed(step, `no progress for ${this.#limitMs / 1000} s`, nowMs);
    }
  }

  get #limitMs(): number {
    return this.#pausedAtMs === null ? limits.migrationSilenceMs : limits.migrationPausedStepMs;
  }

  #finished(step: SourceStep, pauseMs: number | undefined, nowMs: number): SourceEffect[] {
    if (step === 'takeBack' || step === 'endMachine')
      return this.#finish({ phase: 'failed', problem: this.#problem });
    const next = SOURCE_STEPS[SOURCE_STEPS.indexOf(step) + 1];
    if (next === undefined) return this.#finish({ phase: 'left', pauseMs });
    if (step === 'copyMemory') this.#pausedAtMs = nowMs - (pauseMs ?? 0);
    return this.#perform(next, nowMs);
  }

  #failed(step: SourceStep, problem: string, nowMs: number): SourceEffect[] {
    // If the resume request fails, finish anyway, because the orchestrator will tell the target to
    // resume.
    if (step === 'resumeTarget') return this.#finish({ phase: 'left' });
    if (step === 'takeBack' && this.#pausedAtMs !== null) return this.#perform('endMachine', nowMs);
    if (step === 'takeBack' || step === 'endMachine') return this.#finished(step, undefined, nowMs);
    this.#problem = reportedReason(problem);
    return this.#perform('takeBack', nowMs);
  }

  #progressed(step: SourceStep, progress: TransferProgress, nowMs: number): SourceEffect[] {
    const { passes, remainingBytes, sentBytes, totalBytes } = progress;
    if (passes > limits.migrationPasses)
      return this.#failed(
        step,
        'the guest changes its memory faster than the link can copy it',
        nowMs,
      );
    if (sentBytes > this.#sentBytes) this.#deadlineMs = nowMs + this.#limitMs;
    this.#sentBytes = sentBytes;
    if (nowMs - this.#reportedAtMs < REPORT_EACH_MS) return [];
    return this.#report(step, nowMs, { remainingBytes, totalBytes });
  }

  #perform(step: SourceStep, nowMs: number): SourceEffect[] {
    this.#step = step;
    this.#sentBytes = 0;
    this.#deadlineMs = nowMs + this.#limitMs;
    const pausedMs = nowMs - (this.#pausedAtMs ?? nowMs);
    return [...this.#report(step, nowMs), { type: 'perform', step, pausedMs }];
  }

  #report(step: SourceStep, nowMs: number, sizes: Partial<MigrationReport> = {}): SourceEffect[] {
    const phase = PHASES[step];
    if (phase === undefined) return [];
    this.#reportedAtMs = nowMs;
    return [{ type: 'report', report: { ...sizes, id: this.#id, phase } }];
  }

  #finish(outcome: Omit<MigrationReport, 'id'>): SourceEffect[] {
    this.#step = null;
    this.#deadlineMs = Number.POSITIVE_INFINITY;
    return [{ type: 'report', report: { ...outcome, id: this.#id } }, { type: 'finish' }];
  }
}
