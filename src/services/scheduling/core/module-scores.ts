/**
 * Requests and caches the scores of the operator's policy module, and tracks which services are
 * waiting for them (ADR 0035).
 *
 * Invariants:
 *  - policy-module/one-query-in-flight: One query is in flight at a time. Services take turns.
 *  - policy-module/scores-expire: Scores are used for the same candidates only, and expire. If a
 *    candidate has changed, they are used only while they are fresh and no instance was placed
 *    since the query.
 *  - policy-module/skip-when-down: No placement waits for a module that is down. It is queried
 *    again after a back-off.
 *  - policy-module/few-failure-events: A failure causes an event, and repeated failures cause few.
 */
import { must } from '../../../core/base/assert.ts';
import { backOffMs } from '../../../core/base/back-off.ts';
import { remember } from '../../../core/base/collections/remember.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { TokenBucket } from '../../../core/base/token-bucket.ts';
import type {
  PolicyQuery,
  PolicyResponse,
  PolicyScores,
} from '../../../core/model/policy-module.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';

const NEW_MS = 5_000;
/**
 * Scores expire because the operator may edit the module, and the module may query another program.
 */
const EXPIRY_MS = 30_000;
const RETRY_MIN_MS = 5_000;
const RETRY_MAX_MS = 60_000;
/** The same problem causes at most one event within this time. */
const REPEAT_EVENT_MS = 600_000;
const SUBJECT = 'policy-module';

interface SentQuery {
  /** Identical for queries about the same service and the same candidate names. */
  readonly topic: string;
  readonly hash: string;
  /** How many instances were placed before the query. */
  readonly placements: number;
}

interface CachedResponse extends SentQuery {
  /** Null if the module has failed. */
  readonly scores: PolicyScores | null;
  readonly atMs: number;
}

interface ModuleOutage {
  readonly failures: number;
  readonly sinceMs: number;
}

export class ModuleScores {
  readonly #context: OrchestratorContext;
  /** By topic, the oldest first. */
  readonly #answers = new Map<string, CachedResponse>();
  /** The query in flight. `service` is null for a retry that no service is waiting for. */
  #open: (SentQuery & { readonly service: string | null }) | null = null;
  /** The service whose response has arrived. */
  #answered: string | null = null;
  /** The services that wait for their turn to ask, in order. */
  readonly #queue = new Set<string>();
  #turn: string | null = null;
  /** Services that used scores for candidates that have since changed, and may need fresh ones. */
  readonly #outdated = new Set<string>();
  /** Services for which the module has excluded all candidates, and since when. */
  readonly #excludedAtMs = new Map<string, number>();
  #outage: ModuleOutage | null = null;
  #lastQuery: PolicyQuery | null = null;
  #placedInRound = 0;
  readonly #warnings = new TokenBucket({ burst: 5, oneEachMs: 60_000, nowMs: 0 });
  /** When each warning was last recorded since the end of the previous outage, keyed by message. */
  readonly #warnedAtMs = new Map<string, number>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  beginRound(): void {
    this.#placedInRound = 0;
  }

  notePlacement(): void {
    this.#placedInRound += 1;
  }

  /**
   * Records that the module excluded all of the service's candidates, so that the service is
   * retried when its scores expire.
   */
  noteExclusion(service: string): void {
    if (!this.#excludedAtMs.has(service)) this.#excludedAtMs.set(service, this.#context.nowMs);
  }

  isWaiting(service: string): boolean {
    return this.#open?.service === service || this.#queue.has(service);
  }

  /** The services that can proceed now. */
  get due(): readonly string[] {
    if (this.#open?.service) return [];
    return this.#answered === null ? [...this.#queue] : [this.#answered, ...this.#queue];
  }

  /**
   * Yields the due services until one of them has sent a query (policy-module/one-query-in-flight).
   */
  *turns(): Iterable<string> {
    for (const service of new Set(this.due)) {
      if (this.#open?.service) return;
      this.#turn = service === this.#answered ? null : service;
      this.#answered = null;
      this.#queue.delete(service);
      yield service;
    }
  }

  /**
   * Returns the scores for the query, null if the built-in policy should decide, or `awaited` if
   * the service must wait. A waiting service appears in `due` once it can proceed.
   */
  scoresFor(service: string, question: PolicyQuery): PolicyScores | null | 'awaited' {
    this.#lastQuery = question;
    if (this.#outage) return null; // policy-module/skip-when-down
    if (this.isWaiting(service)) return 'awaited';
    const asked = this.#identify(question);
    const kept = this.#answers.get(asked.topic);
    const ageMs = Math.abs(this.#context.nowMs - (kept?.atMs ?? 0));
    const isNew = kept && ageMs < NEW_MS;
    const isValid = isNew || (kept?.scores && ageMs < EXPIRY_MS);
    if (kept?.hash === asked.hash && isValid) return kept.scores;
    if (isNew && kept.placements === asked.placements) {
      this.#outdated.add(service);
      return kept.scores; // policy-module/scores-expire
    }
    const isItsTurn = this.#queue.size === 0 || this.#turn === service;
    if (this.#open === null && isItsTurn) this.#ask(service, question, asked);
    else this.#queue.add(service);
    return 'awaited';
  }

  answered(answer: PolicyResponse): void {
    const { service, ...asked } = must(this.#open, 'an open question');
    const { nowMs } = this.#context;
    this.#open = null;
    if (service !== null) this.#answered = service;
    const isDown = !answer.ok && answer.error.isDown;
    if (this.#outage && !isDown) this.#endOutage();
    if (!answer.ok) this.#warn(answer.error.problem);
    if (isDown) {
      this.#outage = { failures: (this.#outage?.failures ?? 0) + 1, sinceMs: nowMs };
      // The built-in policy may find a place for instances that the module has excluded everywhere.
      this.#context.feed.capacityFreed();
      return;
    }
    const scores = answer.ok ? answer.value : null;
    remember(
      this.#answers,
      asked.topic,
      { ...asked, scores, atMs: nowMs },
      limits.policyModuleResponses,
    );
  }

  timePassed(): void {
    const { feed, nowMs, state } = this.#context;
    for (const [service, atMs] of this.#excludedAtMs) {
      if (Math.abs(nowMs - atMs) < EXPIRY_MS) continue;
      this.#excludedAtMs.delete(service);
      this.#outdated.add(service);
    }
    for (const service of this.#outdated) if (state.services.has(service)) feed.serviceDue(service);
    this.#outdated.clear();
    if (!this.#outage || this.#open || !this.#lastQuery) return;
    const pauseMs = backOffMs(this.#outage.failures - 1, RETRY_MIN_MS, RETRY_MAX_MS);
    if (Math.abs(nowMs - this.#outage.sinceMs) >= pauseMs)
      this.#ask(null, this.#lastQuery, this.#identify(this.#lastQuery));
  }

  #identify(question: PolicyQuery): SentQuery {
    const { init, state } = this.#context;
    const names = question.candidates.map(({ name }) => name);
    return {
      topic: init.hash(JSON.stringify([question.service, names])),
      hash: init.hash(JSON.stringify(question)),
      placements: state.decisions.tip.number + this.#placedInRound,
    };
  }

  #ask(service: string | null, question: PolicyQuery, asked: SentQuery): void {
    this.#open = { ...asked, service };
    this.#turn = null;
    this.#context.emit({ type: 'askPolicyModule', question });
  }

  #endOutage(): void {
    this.#outage = null;
    if (this.#warnedAtMs.size === 0) return;
    this.#warnedAtMs.clear();
    this.#context.addEvent({ level: 'info', subject: SUBJECT, message: 'is responding again' });
  }

  /** Reports a failure as an event, with few repeats (policy-module/few-failure-events). */
  #warn(problem: string): void {
    const { nowMs } = this.#context;
    for (const [known, atMs] of this.#warnedAtMs)
      if (Math.abs(nowMs - atMs) > REPEAT_EVENT_MS) this.#warnedAtMs.delete(known);
    if (this.#warnedAtMs.has(problem) || !this.#warnings.take(nowMs)) return;
    this.#warnedAtMs.set(problem, nowMs);
    const message = `${problem}; the built-in policy decides`;
    this.#context.addEvent({ level: 'warning', subject: SUBJECT, message });
  }
}
