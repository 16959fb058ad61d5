/**
 * Slows down a service whose decisions undo each other, or that the log keeps rejecting. Such a
 * loop is a defect, but without a back-off it would write entries as fast as the disk takes them
 * (ADR 0012). The idea is from the rate-limited work queues of Kubernetes controllers.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';

export const LOOP_WARNING =
  'reconciliation keeps repeating its decisions, so it backs off; ' +
  'resume the rollout, unpin the sites or apply a new version, and report this bug';

/** A short streak is never a loop, however small the service is. */
const MIN_ROUNDS = 100;
/** Replacing an instance takes fewer than ten decisions. */
const DECISIONS_PER_INSTANCE = 32;

/** Consecutive committed rounds in which one service has needed decisions. */
interface Streak {
  readonly generation: number;
  readonly replicas: number;
  rounds: number;
  /** Fixed when the streak begins, because a loop can also add instances. */
  decisionsLeft: number;
}

export class LoopBackOff {
  readonly #state: OrchestratorState;
  readonly #streaks = new Map<string, Streak>();
  /** The number of decisions for each service in the latest round, which may be a dry run. */
  readonly #round = new Map<ServiceRecord, number>();
  /** When each back-off ends, in steady time. */
  readonly #untilMs = new Map<string, number>();

  constructor(state: OrchestratorState) {
    this.#state = state;
  }

  isWaiting(service: ServiceRecord): boolean {
    return this.#untilMs.size > 0 && this.#untilMs.has(groupOf(service));
  }

  beginRound(steadyMs: number): void {
    this.#round.clear();
    for (const [group, untilMs] of this.#untilMs)
      if (untilMs <= steadyMs) this.#untilMs.delete(group);
  }

  noteTurn(service: ServiceRecord, decisions: number): void {
    if (decisions === 0) this.forget(service.key);
    else this.#round.set(service, decisions);
  }

  /** Returns the services that this round has shown to be in a loop, each only once. */
  roundCommitted(steadyMs: number): ServiceRecord[] {
    const found: ServiceRecord[] = [];
    for (const [service, decisions] of this.#round) {
      if (!this.#state.services.has(service.key)) continue;
      const streak = this.#streakOf(service);
      const wasLoop = isLoop(streak);
      streak.rounds += 1;
      streak.decisionsLeft -= decisions;
      if (!isLoop(streak)) continue;
      this.#untilMs.set(groupOf(service), steadyMs + limits.reconcileBackOffMs);
      if (!wasLoop) found.push(service);
    }
    return found;
  }

  forget(key: string): void {
    this.#streaks.delete(key);
  }

  reset(): void {
    for (const map of [this.#streaks, this.#round, this.#untilMs]) map.clear();
  }

  /** A new version or count is new work, so it begins a new streak. */
  #streakOf({ generation, key, replicas }: ServiceRecord): Streak {
    const known = this.#streaks.get(key);
    if (known?.generation === generation && known.replicas === replicas) return known;
    const size = Math.max(replicas, this.#state.countOf(key), this.#state.children.size);
    const streak = {
      generation,
      replicas,
      rounds: 0,
      decisionsLeft: size * DECISIONS_PER_INSTANCE,
    };
    this.#streaks.set(key, streak);
    return streak;
  }
}

function isLoop({ decisionsLeft, rounds }: Streak): boolean {
  return rounds >= MIN_ROUNDS && decisionsLeft < 0;
}

/** The members of an application wait together, because they switch in the same round. */
function groupOf({ application, key }: ServiceRecord): string {
  return application === undefined ? `service/${key}` : `application/${application}`;
}
