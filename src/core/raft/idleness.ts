/**
 * Standing leadership in an idle group (ADR 0010). Heartbeats take most of an idle group's CPU
 * time, so the leader sends few while no client needs it. They have the flag `quiesce`, and
 * announce the longest election timeout.
 *
 * A follower that needs the leader, or misses a heartbeat, sends the others a read request. This
 * ends the idle period for all of them, and starts their usual election timeout, so a client waits
 * no longer for a silent leader to be replaced than in a busy group.
 */
import type { RaftInit, RaftInput } from './contract.ts';

/** A group is idle after this time without proposals and reads. */
export const IDLE_AFTER_MS = 10_000;

/** A read number that no real read uses, so a response that carries it is ignored. */
export const NO_READ = 0;

/** Whether this input ends the idle period. */
export function needsLeader(input: RaftInput): boolean {
  if (input.type === 'messageReceived') return input.message.type === 'readRequest';
  return !['timePassed', 'persisted', 'snapshotTaken'].includes(input.type);
}

export class Idleness {
  /** The interval between the heartbeats of an idle leader. */
  readonly heartbeatMs: number;
  /** An idle follower queries its leader after this long without a heartbeat. */
  readonly patienceMs: number;
  #sinceMs: number | null = null;
  #endedAtMs = Number.NEGATIVE_INFINITY;

  /**
   * Derives the heartbeat interval and the followers' patience, keeping both below the longest
   * election timeout (raft/heartbeat-within-timeout).
   */
  constructor({ electionTimeoutMaxMs }: Pick<RaftInit, 'electionTimeoutMaxMs'>) {
    this.heartbeatMs = (electionTimeoutMaxMs * 2) / 3;
    this.patienceMs = (electionTimeoutMaxMs * 5) / 6;
  }

  get isIdle(): boolean {
    return this.#sinceMs !== null;
  }

  hasLasted(ms: number, nowMs: number): boolean {
    return this.#sinceMs !== null && nowMs - this.#sinceMs >= ms;
  }

  /** How long a peer that normally responds within `ms` may stay silent. */
  silenceMs(ms: number, nowMs: number): number {
    return this.isIdle || nowMs - this.#endedAtMs < ms ? ms + this.heartbeatMs : ms;
  }

  begin(nowMs: number): void {
    this.#sinceMs ??= nowMs;
  }

  /** Ends the idle period, and returns whether the group was idle. */
  end(nowMs: number): boolean {
    if (this.#sinceMs === null) return false;
    this.#sinceMs = null;
    this.#endedAtMs = nowMs;
    return true;
  }
}
