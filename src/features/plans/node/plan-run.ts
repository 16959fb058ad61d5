/**
 * Drives the rehearsals of one plan: gives the event loop its turns, and calls the child clusters.
 * It needs only a clock, so simulations run it too.
 */
import { setMaxListeners } from 'node:events';
import { LimitedQueue } from '../../../async/limited-queue.ts';
import { sleep } from '../../../async/sleep.ts';
import { must } from '../../../core/base/assert.ts';
import { ok, refused } from '../../../core/base/result.ts';
import { CodedError, withoutTitle } from '../../../core/model/errors.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type { Clock } from '../../../ports/clock.ts';
import { SiteIndex } from '../../../services/sites/core/site-index.ts';
import { contextOf, forkCore } from '../core/fork.ts';
import { planLimits } from '../core/limits.ts';
import { SiteOutcomes } from '../core/outcomes.ts';
import { Rehearsal } from '../core/rehearsal.ts';
import type { RehearsalRequest, RehearsalResponse } from '../core/schema.ts';

export interface PlanRunComponents {
  readonly clock: Clock;
  readonly core: Orchestrator;
  /** Rejects with a CodedError, at the latest after `timeoutMs`. */
  readonly callChild: (
    child: string,
    request: RehearsalRequest,
    options: { readonly signal: AbortSignal; readonly timeoutMs: number },
  ) => Promise<RehearsalResponse>;
}

export interface PlanPass {
  readonly rehearsal: Rehearsal;
  readonly outcomes: SiteOutcomes;
  readonly isPaced: boolean;
}

/** A child gets less time than its parent has, so that the parent can finish without it. */
const SHARE_BELOW = 0.8;

/** All methods reject with `timed_out` once the time is up or `signal` has aborted. */
export class PlanRun {
  /** Why each child has not responded. It is not asked again. */
  readonly #failures = new Map<string, string>();
  readonly #components: PlanRunComponents;
  readonly #signal: AbortSignal;
  readonly #endsAtMs: number;
  readonly #calls = new LimitedQueue(planLimits.planCalls);
  #sliceEndsAtMs: number;

  constructor(components: PlanRunComponents, withinMs: number, signal: AbortSignal) {
    this.#components = components;
    this.#signal = signal;
    setMaxListeners(planLimits.planCalls, signal);
    this.#endsAtMs = components.clock.elapsedMs() + withinMs;
    this.#sliceEndsAtMs = components.clock.elapsedMs() + planLimits.planSliceMs;
  }

  /** Runs the steps, with breaks in which the orchestrator does its real work. */
  async compute<Value>(steps: Generator<void, Value>): Promise<Value> {
    const { clock } = this.#components;
    for (;;) {
      if (clock.elapsedMs() > this.#sliceEndsAtMs) {
        await sleep(clock, 0);
        this.#sliceEndsAtMs = clock.elapsedMs() + planLimits.planSliceMs;
        if (this.#leftMs <= 0) throw new CodedError('timed_out', 'the plan did not finish in time');
      }
      const step = steps.next();
      if (step.done) return step.value;
    }
  }

  async begin({ isPaced, lose, messages }: Omit<RehearsalRequest, 'withinMs'>): Promise<PlanPass> {
    const { clock, core } = this.#components;
    const copy = await this.compute(forkCore(core, clock.nowMs(), isPaced));
    const { from = 0 } = messages[0]?.message ?? {};
    if (from !== 0 && from !== copy.state.upstream?.version)
      throw new CodedError('conflict', 'another change is on its way to the site; try again');
    const rehearsal = new Rehearsal(copy, messages);
    const outcomes = new SiteOutcomes(rehearsal);
    await this.compute(rehearsal.begin(contextOf(core)));
    if (lose !== undefined && !rehearsal.lose(lose))
      throw new CodedError('not_found', `node or site ${lose} in ${core.state.name}`);
    return { rehearsal, outcomes, isPaced };
  }

  /** Runs the rehearsal until nothing more happens without an operator. */
  async finish(pass: PlanPass): Promise<void> {
    const { outcomes, rehearsal } = pass;
    for (;;) {
      const due = await this.compute(rehearsal.settle());
      await Promise.all(due.map((child) => this.#calls.run(() => this.#ask(pass, child))));
      if (due.length > 0) continue;
      outcomes.observe();
      if (!rehearsal.advance()) return;
    }
  }

  get #leftMs(): number {
    return this.#signal.aborted ? 0 : this.#endsAtMs - this.#components.clock.elapsedMs();
  }

  async #ask({ isPaced, rehearsal }: PlanPass, child: string): Promise<void> {
    const { lose, messages } = must(rehearsal.clusters.get(child), `cluster ${child}`);
    const known = rehearsal.core.local(SiteIndex).statusesOf(child);
    const isRegion = known.size > 1;
    const timeoutMs = Math.ceil(
      Math.min(SHARE_BELOW * this.#leftMs, isRegion ? Infinity : planLimits.planSiteMs),
    );
    if (timeoutMs <= 0) this.#failures.set(child, 'the plan has run out of time');
    const failure = this.#failures.get(child);
    if (failure) return rehearsal.responded(child, refused(failure));
    try {
      const request = { messages, lose, isPaced, withinMs: SHARE_BELOW * timeoutMs };
      const { reports, sites } = await this.#components.callChild(child, request, {
        signal: this.#signal,
        timeoutMs,
      });
      // A child cannot add sites to the plan that it has never reported.
      const own = sites.filter(({ path }) => path === '' || known.has(path));
      rehearsal.responded(child, ok({ reports, sites: own }));
    } catch (error) {
      if (!(error instanceof CodedError) || (lose && error.code === 'not_found')) throw error;
      const reason = withoutTitle(error.code, error.message) || error.message;
      this.#failures.set(child, reason);
      rehearsal.responded(child, refused(reason));
    }
  }
}
