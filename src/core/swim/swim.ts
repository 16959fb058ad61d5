/**
 * One member of a cluster that finds dead members by gossip: SWIM with Lifeguard, without I/O.
 * `step` takes one input, and returns messages to send and verdicts.
 *
 * The protocol is that of the SWIM paper (Das, Gupta and Motivala, 2002) with the extensions of the
 * Lifeguard paper (Dadgar, Phillips and Currey, 2018). ADR 0048 names the differences.
 *
 *   member-table.ts     what is known of each member, and which news to believe
 *   probes.ts           direct and indirect pings
 *   suspicions.ts       the time to refute a suspicion
 *   update-queue.ts             updates that spread with other messages
 *   table-exchange.ts   anti-entropy, and the proof that each member knows all
 *   local-health.ts     how well this member itself hears
 *
 * Invariants:
 *  - swim/monotonic-state: What is known of a member never goes back. Of two states, all believe
 *    the higher one.
 *  - swim/only-self-refutes: Only a member itself refutes a suspicion or its death, by a higher
 *    incarnation. Another witness can vouch for it, and then gossip alone never declares it dead.
 *  - swim/time-to-refute: Each member takes another one for dead only after a time in which that
 *    one could refute, whatever others say.
 *  - swim/read-before-timeout: After a pause of its process, a member first reads what has arrived
 *    meanwhile. Only then its timeouts go on.
 */
import { unreachable } from '../base/assert.ts';
import type { Random } from '../base/prng.ts';
import type { SwimEffect, SwimInit, SwimInput } from './contract.ts';
import { LocalHealth } from './local-health.ts';
import { hasStatus, SUSPECTED, UNKNOWN } from './member-state.ts';
import { MemberTable } from './member-table.ts';
import type { SwimMessage, SwimMessageType, TablePart } from './messages.ts';
import { Probes } from './probes.ts';
import { Suspicions } from './suspicions.ts';
import { TableExchange } from './table-exchange.ts';
import { ACK_TIMEOUT_MS, GOSSIP_FAN_OUT, GOSSIP_INTERVAL_MS, LEAVE_RECEIVERS } from './timing.ts';
import { UpdateQueue } from './update-queue.ts';

/** An input that arrives this much later than expected indicates that the process was paused. */
const PAUSE_MIN_MS = 200;

export class Swim {
  readonly #init: SwimInit;
  readonly #updateQueue = new UpdateQueue();
  readonly #table: MemberTable;
  readonly #probes: Probes;
  readonly #exchange: TableExchange;
  readonly #suspicions: Suspicions;
  #effects: SwimEffect[] = [];
  #nextGossipAtMs = 0;
  /**
   * The total time for which this process was paused. The parts of the protocol do not see this
   * time pass.
   */
  #pausedMs = 0;
  #hasLeft = false;
  #isStarted = false;

  constructor(init: SwimInit, random: Random) {
    const health = new LocalHealth(init.hasLifeguard);
    this.#init = init;
    this.#suspicions = new Suspicions(health, init.hasLifeguard);
    this.#table = new MemberTable(
      {
        updateQueue: this.#updateQueue,
        health,
        suspicions: this.#suspicions,
        emit: (verdict) => this.#effects.push(verdict),
      },
      init,
    );
    this.#exchange = new TableExchange(this.#table);
    this.#probes = new Probes({
      table: this.#table,
      health,
      random,
      send: (to, type, ping, target) =>
        this.#send(to, type, ping, target, type === 'ping' ? this.#exchange.next() : null),
    });
  }

  step(nowMs: number, input: SwimInput): readonly SwimEffect[] {
    if (this.#hasLeft) return [];
    this.#effects = [];
    this.#setTime(nowMs);
    this.#handle(input);
    if (!this.#hasLeft) this.#advance();
    return this.#effects;
  }

  /** When the next timeout is due. */
  nextWakeMs(): number {
    if (this.#hasLeft) return Number.POSITIVE_INFINITY;
    const gossipAtMs = this.#updateQueue.isEmpty ? Number.POSITIVE_INFINITY : this.#nextGossipAtMs;
    const nextMs = Math.min(this.#probes.nextMs(), this.#suspicions.nextEndMs(), gossipAtMs);
    return nextMs + this.#pausedMs;
  }

  /**
   * Advances the protocol's clock, leaving out the time for which the process was paused
   * (swim/read-before-timeout).
   */
  #setTime(nowMs: number): void {
    const lateMs = nowMs - this.nextWakeMs();
    if (this.#isStarted && this.#init.hasLifeguard && lateMs > PAUSE_MIN_MS)
      this.#pausedMs += lateMs + ACK_TIMEOUT_MS;
    this.#isStarted = true;
    this.#table.nowMs = nowMs - this.#pausedMs;
  }

  #handle(input: SwimInput): void {
    switch (input.type) {
      case 'membersChanged':
        this.#table.replaceList(input.members);
        this.#probes.reset();
        return;
      case 'messageReceived':
        this.#messageReceived(input.from, input.message);
        return;
      case 'vouched':
        this.#table.vouch(input.member, input.isAlive);
        return;
      case 'leaveRequested':
        this.#leave();
        return;
      case 'timePassed':
        return;
      default:
        unreachable(input);
    }
  }

  #advance(): void {
    const { nowMs } = this.#table;
    this.#probes.advance();
    this.#table.advance();
    if (this.#updateQueue.isEmpty || this.#nextGossipAtMs > nowMs) return;
    this.#nextGossipAtMs = nowMs + GOSSIP_INTERVAL_MS;
    this.#sendGossip(GOSSIP_FAN_OUT);
  }

  #messageReceived(from: string, message: SwimMessage): void {
    const sender = this.#table.list.numberOf(from);
    if (sender === undefined || sender === this.#table.self) return;
    this.#table.receive({ member: sender, state: message.sender, witness: null });
    this.#table.receive({ member: this.#table.self, state: message.receiver, witness: null });
    this.#probes.periodHeard(message.period);
    const hasSameList = message.list === this.#table.list.hash;
    if (hasSameList) {
      for (const update of message.updates) this.#table.receive(update);
      if (message.table) this.#exchange.receive(message.table);
    }
    const { type, ping, target } = message;
    switch (type) {
      case 'ping': {
        const part = hasSameList && message.table ? this.#exchange.answerTo(message.table) : null;
        this.#send(sender, 'ack', ping, 0, part);
        return;
      }
      case 'ack':
        this.#probes.acknowledged(ping);
        return;
      case 'pingRequest':
        if (hasSameList) this.#probes.pingRequested(sender, ping, target);
        return;
      case 'nack':
        this.#probes.notAcknowledged(sender, ping);
        return;
      case 'news':
        return;
      default:
        unreachable(type);
    }
  }

  #leave(): void {
    this.#table.leave();
    this.#sendGossip(LEAVE_RECEIVERS);
    this.#hasLeft = true;
  }

  #sendGossip(receivers: number): void {
    const chosen = new Set<number>();
    for (let count = 0; count < receivers; count += 1) {
      const member = this.#probes.randomMember(chosen);
      if (member === null) return;
      chosen.add(member);
      this.#send(member, 'news', 0, 0, null);
    }
  }

  #send(
    to: number,
    type: SwimMessageType,
    ping: number,
    target = 0,
    table: TablePart | null = null,
  ): void {
    const { list, self, stateOf } = this.#table;
    const receiver = stateOf(to);
    // Lifeguard's buddy system: tell a member that it is suspected in the next message to it.
    const isTold = this.#init.hasLifeguard || !hasStatus(receiver, SUSPECTED);
    this.#effects.push({
      type: 'send',
      to: list.nameOf(to),
      message: {
        type,
        ping,
        target,
        period: this.#probes.period,
        list: list.hash,
        sender: stateOf(self),
        receiver: isTold ? receiver : UNKNOWN,
        // A table with one bit for every member fills the datagram, so no updates are added.
        updates:
          table?.type === 'known' || this.#updateQueue.isEmpty
            ? []
            : this.#updateQueue.take(stateOf),
        table,
      },
    });
  }
}
