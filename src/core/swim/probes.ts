/**
 * Probes (SWIM, sections 3.1 and 4.1). A member pings its target and, if no response arrives in
 * time, asks a few other members to ping it as well. If there is still no response, the target is
 * suspected.
 */
import { chance, integerBetween, type Random } from '../base/prng.ts';
import type { LocalHealth } from './local-health.ts';
import { isPresent, isReachable, UNKNOWN } from './member-state.ts';
import type { MemberTable } from './member-table.ts';
import type { SwimMessageType } from './messages.ts';
import { ProbeOrder } from './probe-order.ts';
import {
  ACK_TIMEOUT_MS,
  CONFIRMATIONS,
  FIRST_PROBE_INTERVAL_MS,
  FIRST_PROBES,
  HELPERS,
  PROBE_INTERVAL_MS,
  PROBE_TIMEOUT_MS,
} from './timing.ts';

/** A ping that this member sends on its own behalf. */
interface Probe {
  readonly member: number;
  /** When to ask other members to ping the target. Null once they have been asked. */
  askHelpersAtMs: number | null;
  readonly endAtMs: number;
  /** The helpers from which neither `ack` nor `nack` has arrived. */
  readonly silentHelpers: Set<number>;
  hadHelpers: boolean;
}

/** A ping that this member sends on behalf of another member. */
interface Relay {
  readonly requester: number;
  readonly ping: number;
  readonly endAtMs: number;
}

export interface ProbesComponents {
  readonly table: MemberTable;
  readonly health: LocalHealth;
  readonly random: Random;
  readonly send: (to: number, type: SwimMessageType, ping: number, target?: number) => void;
}

const PING_MAX = 2 ** 32 - 1;
/** Leaves decades of periods that fit into a frame, whatever a hostile member reports. */
const PERIOD_HEARD_MAX = 2 ** 30;

export class Probes {
  readonly #components: ProbesComponents;
  readonly #order = new ProbeOrder();
  readonly #probes = new Map<number, Probe>();
  readonly #relays = new Map<number, Relay>();
  /**
   * The number of the last ping. It starts at a random value, so that an `ack` meant for an earlier
   * process matches no probe.
   */
  #lastPing: number;
  #nextProbeAtMs = 0;
  /** The latest periodic ping. The next period waits until it has finished. */
  #periodPing = 0;
  /** The number of the current period, which is about the same for all members. */
  #period = 0;
  /** The highest period number that another member has reported. */
  #highestPeriod = 0;
  #firstProbesLeft = FIRST_PROBES;

  constructor(components: ProbesComponents) {
    this.#components = components;
    this.#lastPing = integerBetween(components.random, 0, PING_MAX);
  }

  /** Drops the probes in progress. Called when the member list has changed. */
  reset(): void {
    this.#firstProbesLeft = FIRST_PROBES;
    this.#probes.clear();
    this.#relays.clear();
  }

  nextMs(): number {
    let nextMs = this.#probes.has(this.#periodPing)
      ? Number.POSITIVE_INFINITY
      : this.#nextProbeAtMs;
    for (const { askHelpersAtMs, endAtMs } of this.#probes.values())
      nextMs = Math.min(nextMs, askHelpersAtMs ?? endAtMs);
    for (const { endAtMs } of this.#relays.values()) nextMs = Math.min(nextMs, endAtMs);
    return nextMs;
  }

  advance(): void {
    const { table } = this.#components;
    for (const [ping, probe] of [...this.#probes]) this.#advanceProbe(ping, probe);
    for (const [ping, relay] of [...this.#relays]) this.#advanceRelay(ping, relay);
    for (const member of table.takeNewSuspects()) this.#probeSuspect(member);
    if (table.nowMs < this.#nextProbeAtMs || this.#probes.has(this.#periodPing)) return;
    this.#nextProbeAtMs = table.nowMs + this.#takeIntervalMs();
    this.#period = Math.max(this.#period + 1, this.#highestPeriod);
    if (table.list.size > 1) this.#probeNext();
  }

  get period(): number {
    return this.#period;
  }

  /** Records the period that another member is in. */
  periodHeard(period: number): void {
    this.#highestPeriod = Math.max(this.#highestPeriod, Math.min(period, PERIOD_HEARD_MAX));
  }

  pingRequested(requester: number, ping: number, member: number): void {
    const { table, send } = this.#components;
    if (member >= table.list.size || member === table.self) return;
    const own = this.#nextPing();
    this.#relays.set(own, { requester, ping, endAtMs: table.nowMs + ACK_TIMEOUT_MS });
    send(member, 'ping', own);
  }

  acknowledged(ping: number): void {
    const { health, send } = this.#components;
    const relay = this.#relays.get(ping);
    if (relay) send(relay.requester, 'ack', relay.ping);
    if (this.#probes.delete(ping)) health.improve();
    this.#relays.delete(ping);
  }

  notAcknowledged(helper: number, ping: number): void {
    this.#probes.get(ping)?.silentHelpers.delete(helper);
  }

  /** The first reachable member from a random position in the list. */
  randomMember(except: ReadonlySet<number>): number | null {
    const { table, random } = this.#components;
    const { size } = table.list;
    const first = integerBetween(random, 0, size - 1);
    for (let passed = 0; passed < size; passed += 1) {
      const member = (first + passed) % size;
      const isFit = member !== table.self && !except.has(member);
      if (isFit && isReachable(table.stateOf(member))) return member;
    }
    return null;
  }

  #takeIntervalMs(): number {
    if (this.#components.table.isComplete || this.#firstProbesLeft === 0) return PROBE_INTERVAL_MS;
    this.#firstProbesLeft -= 1;
    return FIRST_PROBE_INTERVAL_MS;
  }

  /**
   * Probes this period's target. A member that is dead or has left gets only a plain ping, in case
   * it has come back.
   */
  #probeNext(): void {
    const { table, send } = this.#components;
    const member = this.#order.targetOf(table.self, this.#period, table.list.size);
    const state = table.stateOf(member);
    if (isReachable(state) || state === UNKNOWN) this.#periodPing = this.#probe(member);
    else send(member, 'ping', this.#nextPing());
  }

  /**
   * When a member becomes suspect, a few others probe it immediately, so that the suspicion is soon
   * refuted or confirmed.
   */
  #probeSuspect(member: number): void {
    const { table, random } = this.#components;
    const share = (2 * CONFIRMATIONS) / table.list.size;
    if ([...this.#probes.values()].some((probe) => probe.member === member)) return;
    if (chance(random, share)) this.#probe(member);
  }

  /** Starts a probe of `member`, and returns the number of the ping. */
  #probe(member: number): number {
    const { table, health, send } = this.#components;
    const ping = this.#nextPing();
    this.#probes.set(ping, {
      member,
      askHelpersAtMs: table.nowMs + ACK_TIMEOUT_MS * health.factor,
      endAtMs: table.nowMs + PROBE_TIMEOUT_MS * health.factor,
      silentHelpers: new Set(),
      hadHelpers: false,
    });
    send(member, 'ping', ping);
    return ping;
  }

  #advanceProbe(ping: number, probe: Probe): void {
    const { table, send } = this.#components;
    const { askHelpersAtMs, member, silentHelpers } = probe;
    if (askHelpersAtMs !== null && askHelpersAtMs <= table.nowMs) {
      probe.askHelpersAtMs = null;
      for (let asked = 0; asked < HELPERS; asked += 1) {
        const helper = this.randomMember(new Set([member, ...silentHelpers]));
        if (helper === null) break;
        silentHelpers.add(helper);
        send(helper, 'pingRequest', ping, member);
      }
      probe.hadHelpers = silentHelpers.size > 0;
    }
    if (probe.endAtMs > table.nowMs) return;
    this.#probes.delete(ping);
    if (isPresent(table.stateOf(member))) this.#failed(probe);
  }

  /**
   * Suspects the target of a failed probe. Each silent helper also lowers this member's local
   * health, because it suggests that the problem is on this side.
   */
  #failed({ member, silentHelpers, hadHelpers }: Probe): void {
    const { table, health } = this.#components;
    health.worsen(hadHelpers ? silentHelpers.size : 1);
    table.suspect(member);
  }

  #advanceRelay(ping: number, relay: Relay): void {
    const { table, send } = this.#components;
    if (relay.endAtMs > table.nowMs) return;
    this.#relays.delete(ping);
    send(relay.requester, 'nack', relay.ping);
  }

  #nextPing(): number {
    this.#lastPing = this.#lastPing === PING_MAX ? 1 : this.#lastPing + 1;
    return this.#lastPing;
  }
}
