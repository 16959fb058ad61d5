/**
 * Whether this site's maintenance window is open, by a clock that the site can trust.
 *
 * Invariant:
 *  - maintenance/trusted-clock-only: A window opens only if the clock agrees with the parent's or,
 *    after a start without the parent, with the machine's hardware clock. A box without a hardware
 *    clock boots with the time of its last shutdown, which looks plausible. The root's clock is
 *    the reference for all others, so it only has to be set.
 */
import { CLOCK_SKEW_MAX_MS, isClockSet } from '../../../core/base/clock-history.ts';
import { isTimeZone, type UpdateHold } from '../../../core/model/rollouts/maintenance.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import { MaintenanceState, ownScheduleOf, rootScheduleOf } from './schedules.ts';
import { findOpenPeriod, formatOpening, type MaintenanceSchedule } from './windows.ts';

export type HoldCause = Omit<UpdateHold, 'isStaged'>;

interface WindowVerdict {
  readonly schedule: MaintenanceSchedule;
  readonly fromMs: number;
  readonly untilMs: number;
  readonly hold?: HoldCause;
}

export class SiteClock {
  readonly #context: OrchestratorContext;
  /** Kept until the window opens or closes, because time zone lookups are slow. */
  #verdict: WindowVerdict | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** Null if the parent has not sent its time since this process started. */
  get isSkewed(): boolean | null {
    const { nowMs, referenceClock } = this.#context;
    if (!referenceClock.isFromParent) return null;
    return Math.abs(referenceClock.nowMs - nowMs) > CLOCK_SKEW_MAX_MS;
  }

  /** Undefined while a window is open, and at a site without windows. */
  findWindowHold(): HoldCause | undefined {
    const { nowMs, state } = this.#context;
    const schedule = ownScheduleOf(state);
    if (!schedule) return undefined;
    const doubt = this.#findDoubt();
    if (doubt) return { cause: 'clock', reason: `${doubt}, so no window opens` };
    const known = this.#verdict;
    const isValid =
      known?.schedule.windows === schedule.windows &&
      nowMs >= known.fromMs &&
      nowMs < known.untilMs;
    this.#verdict = isValid ? known : { schedule, fromMs: nowMs, ...judgeWindow(schedule, nowMs) };
    return this.#verdict.hold;
  }

  #findDoubt(): string | undefined {
    const { clock, init, nowMs, state } = this.#context;
    if (!isClockSet(nowMs)) return 'the clock is not set';
    if (rootScheduleOf(state)) return undefined;
    if (this.isSkewed ?? state.part(MaintenanceState).isClockSkewed)
      return "the clock differs from the root's";
    if (this.isSkewed === false) return undefined;
    const hasJumped = Math.abs(nowMs - clock.steadyMs) > CLOCK_SKEW_MAX_MS;
    return init.hasHardwareClock && !hasJumped ? undefined : 'the clock has not been verified';
  }
}

function judgeWindow(
  schedule: MaintenanceSchedule,
  nowMs: number,
): Pick<WindowVerdict, 'hold' | 'untilMs'> {
  // The parent may have newer time zone data.
  const period = isTimeZone(schedule.timeZone) ? findOpenPeriod(schedule, nowMs) : undefined;
  if (!period) {
    const reason = `time zone ${schedule.timeZone} is unknown at the site, so no window opens`;
    return { untilMs: Number.POSITIVE_INFINITY, hold: { cause: 'clock', reason } };
  }
  if (period.opensAtMs <= nowMs) return { untilMs: period.closesAtMs };
  const untilMs = period.opensAtMs;
  const reason = `waiting for the maintenance window on ${formatOpening(schedule, untilMs)}`;
  return { untilMs, hold: { cause: 'window', untilMs, reason } };
}
