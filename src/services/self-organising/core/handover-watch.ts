/** A node's observations of the users who should leave one instance, or arrive at it. */
import { networkOf } from '../../../core/base/networks.ts';
import type {
  Departure,
  HandoverOrder,
  HandoverReport,
} from '../../../core/model/messages/handover.ts';
import type { UserConnections } from '../../../core/model/spec/self-organising.ts';

/** Users count as present for this long after their last traffic. */
const TRAFFIC_MS = 10_000;
/** Until a DNS response has expired, a new connection to the old instance means nothing. */
const CACHED_MS = 10_000;
/** Users count as reconnecting for this long after they have opened a connection. */
const RECONNECTING_MS = 60_000;

interface LeavingUsers {
  readonly sinceMs: number;
  trafficAtMs: number;
  openedAtMs: number;
}

export class HandoverWatch {
  #leaving = new Map<string, LeavingUsers>();
  #seen: readonly string[] = [];

  /** Records a measurement. Returns undefined if the instance has no unfinished move. */
  measured(
    { expected, leaving }: HandoverOrder,
    { connected, roundTrips, senders = [] }: UserConnections,
    nowMs: number,
  ): HandoverReport | undefined {
    const fresh = () => ({ sinceMs: nowMs, trafficAtMs: nowMs, openedAtMs: -Infinity });
    this.#leaving = new Map(leaving.map((one) => [one, this.#leaving.get(one) ?? fresh()]));
    this.#seen = this.#seen.filter((network) => expected.includes(network));
    if (expected.length + leaving.length === 0) return undefined;
    const open = new Set(connected.map(networkOf));
    const active = new Set([...senders, ...roundTrips.map((one) => one.address)].map(networkOf));
    const opened = new Set(roundTrips.flatMap((one) => (one.isNew ? networkOf(one.address) : [])));
    const seen = new Set([...this.#seen, ...open, ...active]);
    this.#seen = expected.filter((network) => seen.has(network));
    for (const [network, users] of this.#leaving) {
      if (active.has(network)) users.trafficAtMs = nowMs;
      if (opened.has(network) && Math.abs(nowMs - users.sinceMs) >= CACHED_MS)
        users.openedAtMs = nowMs;
    }
    return {
      leaving: [...this.#leaving].map(([network, users]) => ({
        network,
        departure: departureOf(users, open.has(network), nowMs),
      })),
      seen: [...this.#seen],
    };
  }
}

function departureOf(users: LeavingUsers, isOpen: boolean, nowMs: number): Departure {
  // The clock may have been set back.
  const isWithin = (ms: number, atMs: number) => Math.abs(nowMs - atMs) < ms;
  if (!isWithin(TRAFFIC_MS, users.trafficAtMs)) return isOpen ? 'silent' : 'left';
  return isWithin(RECONNECTING_MS, users.openedAtMs) ? 'reconnecting' : 'connected';
}
