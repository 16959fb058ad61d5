/**
 * Drives the rehearsals of one plan: gives the event loop its turns, and calls the child clusters.
 * It needs only a clock, so simulations run it too.
 */
import { once, setMaxListeners } from 'node:events';
import { FairQueue } from '../../../async/fair-queue.ts';
import { sleep } from '../../../async/sleep.ts';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok, refused } from '../../../core/base/result.ts';
import { CodedError, type ErrorCode, withoutTitle } from '../../../core/model/errors.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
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
    options: {
      readonly signal: AbortSignal;
      readonly timeoutMs: number;
      readonly maxBytes: number;
    },
  ) => Promise<RehearsalResponse>;
}

export interface PlanPass {
  readonly rehearsal: Rehearsal;
  readonly outcomes: SiteOutcomes;
  readonly isPaced: boolean;
  /** The child that contains the target of `--lose`. The plan fails without its response. */
  readonly target: string;
}

/** A child gets less time than its parent has, so that the parent can finish without it. */
const SHARE_BELOW = 0.8;
const TRANSIENT: readonly ErrorCode[] = ['limit_reached', 'conflict', 'unavailable'];
const FIRST_RETRY_MS = 250;

/** The time is up after `withinMs`, or when `signal` aborts. Work then fails as `timed_out`. */
export class PlanRun {
  /** Why each child has not responded. It is not asked again. */
  readonly #failures = new Map<string, string>();
  /** How long the plan has waited for each child. */
  readonly #waitedMs = new Map<string, number>();
  readonly #components: PlanRunComponents;
  readonly #signal: AbortSignal;
  readonly #endsAtMs: number;
  readonly #calls = new FairQueue({ limit: planLimits.planCalls });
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
        if (this.#leftMs <= 0) throw timedOut();
      }
      const step = steps.next();
      if (step.done) return step.value;
    }
  }

  /** Gives `work` a signal that aborts when the time is up, which it may already be. */
  async withDeadline<Value>(work: (signal: AbortSignal) => Promise<Value>): Promise<Value> {
    if (this.#leftMs <= 0) return work(AbortSignal.abort());
    const timeout = new AbortController();
    const cancelTimer = this.#components.clock.startTimer(this.#leftMs, () => timeout.abort());
    const signal = AbortSignal.any([this.#signal, timeout.signal]);
    setMaxListeners(planLimits.planCalls, signal);
    try {
      return await work(signal);
    } finally {
      cancelTimer();
      timeout.abort();
    }
  }

  /** Waits for work that cannot be aborted at once, but only until the time is up. */
  waitFor<Value>(work: (signal: AbortSignal) => Promise<Value>): Promise<Value> {
    return this.withDeadline(async (signal) => {
      if (signal.aborted) throw timedOut();
      const timeout = once(signal, 'abort').then(() => Promise.reject(timedOut()));
      return Promise.race([work(signal), timeout]);
    });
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
    const [target] = splitSitePath(lose ?? '');
    if (
      copy.state.children.get(target)?.record.kind === 'cluster' &&
      !rehearsal.clusters.has(target)
    )
      throw new CodedError('unreachable', `${target} is offline, so it cannot rehearse a failure`);
    return { rehearsal, outcomes, isPaced, target };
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

  async #ask(pass: PlanPass, child: string): Promise<void> {
    const { rehearsal, target } = pass;
    const failure = this.#failures.get(child);
    if (failure) return rehearsal.responded(child, refused(failure));
    try {
      rehearsal.responded(child, ok(await this.#callWithRetries(pass, child)));
    } catch (error) {
      if (!(error instanceof CodedError) || child === target) throw error;
      const reason = withoutTitle(error.code, error.message) || error.message;
      this.#failures.set(child, reason);
      rehearsal.responded(child, refused(reason));
    }
  }

  async #callWithRetries(pass: PlanPass, child: string): Promise<RehearsalResponse> {
    for (let retries = 0; ; retries += 1) {
      try {
        return await this.#call(pass, child);
      } catch (error) {
        const delayMs = FIRST_RETRY_MS * 2 ** retries;
        const isTransient = error instanceof CodedError && TRANSIENT.includes(error.code);
        if (
          !isTransient ||
          retries === planLimits.planRetries ||
          delayMs > SHARE_BELOW * this.#leftMs
        )
          throw error;
        await this.#charge(child, () => sleep(this.#components.clock, delayMs, this.#signal));
      }
    }
  }

  async #call({ isPaced, rehearsal }: PlanPass, child: string): Promise<RehearsalResponse> {
    const { callChild, core } = this.#components;
    const cluster = must(rehearsal.clusters.get(child), `cluster ${child}`);
    // The copy's index would let a child raise its own limits by reporting sites in the rehearsal.
    const known = core.local(SiteIndex).statusesOf(child);
    const size = known.size + rehearsal.core.state.instancesOn(child).length;
    const scale = 1 + planLimits.planGrowth * size;
    const allowedMs = scale * planLimits.planSiteMs - (this.#waitedMs.get(child) ?? 0);
    const timeoutMs = Math.ceil(Math.min(SHARE_BELOW * this.#leftMs, allowedMs));
    if (timeoutMs <= 0) throw new CodedError('timed_out', `the plan has no time left for ${child}`);
    const maxBytes = Math.min(scale * planLimits.planSiteBytes, limits.responseBodyBytes);
    const { lose, messages } = cluster;
    const request = { messages, lose, isPaced, withinMs: SHARE_BELOW * timeoutMs };
    const options = { signal: this.#signal, timeoutMs, maxBytes };
    const { reports, sites } = await this.#charge(child, () => callChild(child, request, options));
    cluster.ticks += 1 + reports.length;
    if (cluster.ticks > scale * planLimits.planSiteTicks)
      throw new CodedError('too_large', `${child} has sent too many reports`);
    // A child cannot add sites to the plan that it has never reported.
    return { reports, sites: sites.filter(({ path }) => path === '' || known.has(path)) };
  }

  /** Counts the duration of `work` against the child's time. */
  #charge<Value>(child: string, work: () => Promise<Value>): Promise<Value> {
    const { clock } = this.#components;
    const sinceMs = clock.elapsedMs() - (this.#waitedMs.get(child) ?? 0);
    return work().finally(() => this.#waitedMs.set(child, clock.elapsedMs() - sinceMs));
  }
}

function timedOut(): CodedError {
  return new CodedError('timed_out', 'the plan did not finish in time');
}
