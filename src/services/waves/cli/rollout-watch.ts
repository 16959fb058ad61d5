/**
 * Follows the rollouts of the services that `--wait` waits for, and ends the wait when they depend
 * on an operator or on a distant time. Failures and success come from the watch of the services.
 */
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { HintedError } from '../../../cli/hinted-error.ts';
import type { Reference } from '../../../cli/kinds.ts';
import type { Shell } from '../../../cli/shell.ts';
import type { WaitLimit } from '../../../cli/wait-limit.ts';
import type { RolloutView } from '../../../core/model/rollouts/view-schema.ts';
import type { ServiceView } from '../../../core/model/views/views.ts';
import { readRollout } from './rollout-client.ts';
import { findRolloutDelay, findSkippedInRollout, sitesToUpdate } from './rollout-progress.ts';

export const ROLLOUT_POLL_MS = 500;
/** The interval grows to this multiple of a response's duration, to spare a busy root. */
const BACK_OFF_FACTOR = 5;
const BACK_OFF_MAX_MS = 5_000;
/** A site needs a moment to report the effect of a change, such as a new window. */
const CONFIRM_AFTER_MS = 3_000;
/** A silent site often returns by itself, as after a short gap in a mobile link. */
const CONFIRM_SILENCE_AFTER_MS = 60_000;
/** A site that gets no instance in this time counts as skipped. */
const ARRIVAL_MS = 10_000;

interface RolloutWatchComponents {
  readonly client: ApiClient;
  readonly limit: WaitLimit;
  readonly shell: Pick<Shell, 'nowMs'>;
}

export class RolloutWatch {
  readonly #components: RolloutWatchComponents;
  readonly #arrivingSinceMs = new Map<string, number>();
  #views: readonly RolloutView[] | undefined;
  #pollAtMs = performance.now() + ROLLOUT_POLL_MS / 2;
  #pendingSinceMs: number | undefined;
  #pending: HintedError | undefined;

  constructor(components: RolloutWatchComponents) {
    this.#components = components;
  }

  /** The unfinished rollouts, or undefined before the first response. */
  get views(): readonly RolloutView[] | undefined {
    return this.#views;
  }

  /** Call this regularly with the services that are not ready. Throws `rollout_pending`. */
  check(services: readonly ServiceView[]): void {
    if (services.length === 0) this.#views = [];
    else if (this.#pending) throw this.#pending;
    else if (performance.now() >= this.#pollAtMs) void this.#poll(services);
  }

  /**
   * Call this when the services look ready. They do so too while a site that has just been selected
   * has no instance yet.
   */
  async hasArrivingSites(services: readonly ServiceView[]): Promise<boolean> {
    const perSite = services.filter(({ spec }) => spec.replicas === 'per-site');
    const views = await this.#read(targetsOf(perSite));
    const arriving = views
      .filter(({ state }) => state !== 'awaiting-approval' && state !== 'paused')
      .flatMap((view) => findSkippedInRollout(view).filter(({ state }) => state === 'queued'));
    const nowMs = performance.now();
    const sinceMs = arriving.map(({ name }) => this.#arrivingSinceMs.getOrInsert(name, nowMs));
    return sinceMs.some((ms) => nowMs - ms < ARRIVAL_MS);
  }

  async #read(targets: readonly Reference[]): Promise<RolloutView[]> {
    const views: RolloutView[] = [];
    for (const target of targets) {
      // A service of the parent has no rollout here, and the watch handles a lost connection.
      const view = await readRollout(this.#components.client, target).catch(() => null);
      if (view) views.push(view);
    }
    return views;
  }

  async #poll(services: readonly ServiceView[]): Promise<void> {
    const startedMs = performance.now();
    this.#pollAtMs = Number.POSITIVE_INFINITY;
    const targets = targetsOf(services);
    const views = (await this.#read(targets)).filter(({ state }) => state !== 'complete');
    this.#views = views;
    const nowMs = performance.now();
    const backOffMs = Math.min(BACK_OFF_FACTOR * (nowMs - startedMs), BACK_OFF_MAX_MS);
    this.#pollAtMs = nowMs + Math.max(ROLLOUT_POLL_MS, backOffMs);
    this.#judge(views, targets.length, nowMs);
  }

  #judge(views: readonly RolloutView[], targets: number, nowMs: number): void {
    const { client, limit, shell } = this.#components;
    const pending = views.flatMap((view) => {
      for (const site of sitesToUpdate(view)) limit.seeSite(view.name, site, nowMs);
      const delay = findRolloutDelay(view, shell.nowMs());
      if (!delay || limit.allowDelay(delay.lastsMs, nowMs)) return [];
      return { ...delay, subject: `${view.kind.toLowerCase()}/${view.name}` };
    });
    const [first] = pending;
    this.#pendingSinceMs = pending.length === targets ? (this.#pendingSinceMs ?? nowMs) : undefined;
    const confirmMs = first?.command === 'skip' ? CONFIRM_SILENCE_AFTER_MS : CONFIRM_AFTER_MS;
    if (!first || nowMs - (this.#pendingSinceMs ?? nowMs) < confirmMs) return;
    const details = pending.map(({ reason, subject }) => ({ field: subject, message: reason }));
    const lead = first.command === 'status' ? 'It continues by itself' : 'To continue';
    const hint = `${lead}: ${client.transport.program} rollout ${first.command} ${first.subject}`;
    this.#pending = new HintedError('rollout_pending', '', details, hint);
  }
}

function targetsOf(services: readonly ServiceView[]): Reference[] {
  const all = services.map(({ application, name }) =>
    application ? { kind: 'application', name: application } : { kind: 'service', name },
  );
  return [...new Map(all.map((one) => [`${one.kind}/${one.name}`, one])).values()];
}
