/**
 * A node's measurements of one instance's users: their round trips, aggregated by network, and how
 * long the instance has had no users (VineIO, sections 3.1.2 and 3.2.4).
 *
 * A health check can connect to the instance just like a user, but from the same machine. For each
 * such check, one of the shortest connections is therefore discarded.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { networkOf } from '../../../core/base/networks.ts';
import type { UserConnections, UserRoundTrip } from '../../../core/model/spec/self-organising.ts';
import { HandoverWatch } from './handover-watch.ts';
import { UserLatency } from './user-latency.ts';

export interface NetworkFigures {
  readonly users: number;
  /** The mean of the users' latencies. */
  readonly latencyMs: number;
}

interface RoundTripsOfUser {
  readonly network: string | null;
  readonly latency: UserLatency;
}

/** A longer gap between two measurements means that the clock was adjusted or the machine slept. */
const STEP_MAX_MS = 10_000;
/** A round trip within one machine takes less than this. */
const LOCAL_MS = 1;

export class InstanceUsers {
  /** By address. */
  readonly #roundTrips = new Map<string, RoundTripsOfUser>();
  #connected: ReadonlySet<string> = new Set();
  #idleMs = 0;
  #measuredAtMs: number | null = null;
  /**
   * The number of health checks that had finished when this measurement began, and (next field)
   * when the previous one began.
   */
  #endedChecks = 0;
  #endedChecksBefore = 0;
  /** Whether a user had an open connection at the last measurement. */
  areConnected = false;
  readonly handover = new HandoverWatch();

  /**
   * Marks the start of a measurement. `endedChecks` is the number of health checks that have
   * connected to the instance and finished.
   */
  measurementBegins(endedChecks: number): void {
    this.#endedChecksBefore = this.#endedChecks;
    this.#endedChecks = endedChecks;
  }

  /**
   * Records a measurement. `startedChecks` is the number of health checks that have connected to
   * the instance, including unfinished ones, and `limitMs` is the service's `latency`.
   */
  measured(users: UserConnections, startedChecks: number, limitMs: number, nowMs: number): void {
    const { connected, datagramProblem, roundTrips, senders = [] } = users;
    this.#connected = new Set(connected);
    const ofUsers = withoutChecks(roundTrips, startedChecks - this.#endedChecksBefore);
    for (const { address, latencyMs } of ofUsers) {
      let user = this.#roundTrips.get(address);
      if (user === undefined && this.#roundTrips.size < limits.measuredUsers) {
        user = { network: networkOf(address), latency: new UserLatency() };
        this.#roundTrips.set(address, user);
      }
      user?.latency.add(latencyMs, limitMs, nowMs);
    }
    this.areConnected = senders.length > 0 || connected.length > startedChecks - this.#endedChecks;
    const sinceMs = nowMs - (this.#measuredAtMs ?? nowMs);
    this.#measuredAtMs = nowMs;
    if (this.areConnected || ofUsers.length > 0 || datagramProblem !== undefined) this.#idleMs = 0;
    // Only count idle time if no connection is open, because an open one could belong to either a
    // health check or a user.
    else if (connected.length === 0) this.#idleMs += Math.min(Math.max(sinceMs, 0), STEP_MAX_MS);
  }

  /** Restarts the idle time, because nothing is known about the users now. */
  notMeasured(): void {
    this.#connected = new Set();
    this.areConnected = false;
    this.#idleMs = 0;
    this.#measuredAtMs = null;
  }

  /** How long there have been no users. */
  get idleMs(): number {
    return this.#idleMs;
  }

  /** Whether a user may be about to become slow. */
  hasSuspect(nowMs: number): boolean {
    return this.#roundTrips.values().some(({ latency }) => latency.isSuspect(nowMs));
  }

  /** Aggregates, by network, the users whose round trips are known. */
  byNetwork(nowMs: number): ReadonlyMap<string, NetworkFigures> {
    const sums = new Map<string, { users: number; latencyMs: number }>();
    for (const [address, { latency, network }] of this.#roundTrips) {
      const isConnected = this.#connected.has(address);
      // Accept a single sample from a user who has disconnected, because a short connection only
      // yields one or two round trips.
      const latencyMs = latency.latencyMs(nowMs, isConnected ? undefined : 1);
      if (latencyMs === null && !isConnected) this.#roundTrips.delete(address);
      if (latencyMs === null || network === null) continue;
      const sum = sums.get(network) ?? { users: 0, latencyMs: 0 };
      sums.set(network, sum);
      sum.users += 1;
      sum.latencyMs += latencyMs;
    }
    for (const sum of sums.values()) sum.latencyMs /= sum.users;
    return sums;
  }
}

function withoutChecks(
  roundTrips: readonly UserRoundTrip[],
  checks: number,
): readonly UserRoundTrip[] {
  const ofChecks = roundTrips
    .filter(({ latencyMs }) => latencyMs < LOCAL_MS)
    .sort((a, b) => likelihoodOfCheck(b) - likelihoodOfCheck(a))
    .slice(0, checks);
  return ofChecks.length === 0 ? roundTrips : roundTrips.filter((one) => !ofChecks.includes(one));
}

/**
 * Scores how likely a connection is to be a health check. Low latency matters as well as the
 * address, because in a container, health checks do not come from 127.0.0.1.
 */
function likelihoodOfCheck({ address, latencyMs }: UserRoundTrip): number {
  return (address === '127.0.0.1' ? LOCAL_MS : 0) - latencyMs;
}
