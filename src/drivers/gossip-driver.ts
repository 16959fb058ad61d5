/**
 * Drives one member of the SWIM core: it passes on what arrives, and carries out the effects with
 * the network and the clock.
 */
import { limits } from '../core/base/limits/limits.ts';
import type { Random } from '../core/base/prng.ts';
import type { SwimEffect, SwimInput, Verdict } from '../core/swim/contract.ts';
import { decodeSwimMessage, encodeSwimMessage } from '../core/swim/frames.ts';
import type { MemberList } from '../core/swim/member-list.ts';
import { Swim } from '../core/swim/swim.ts';
import type { Clock } from '../ports/clock.ts';
import type { DatagramLink, GossipKey } from '../ports/datagram.ts';

/** The time within which all members get a new key. After that, the old keys are refused. */
const KEY_CHANGE_MS = 30_000;

export interface GossipDriverComponents {
  readonly clock: Clock;
  readonly random: Random;
  readonly link: DatagramLink;
  readonly onVerdict: (verdict: Verdict) => void;
}

export interface GossipDriverInit {
  /** The name of this member. */
  readonly name: string;
  /** All members of the cluster, this one included. */
  readonly members: MemberList;
  readonly key: GossipKey;
  /** Default: true. False only to measure plain SWIM, for comparison (bench/gossip.ts). */
  readonly hasLifeguard?: boolean;
}

export class GossipDriver {
  readonly #components: GossipDriverComponents;
  readonly #swim: Swim;
  #cancelTimer: () => void = () => undefined;
  /** The buffer that is reused for each message. */
  readonly #frame = new Uint8Array(limits.datagramContentBytes);
  /** The gossip keys, newest first. */
  #keys: readonly GossipKey[];
  #cancelKeyChange: () => void = () => undefined;

  constructor(components: GossipDriverComponents, init: GossipDriverInit) {
    const { name, members, key, hasLifeguard = true } = init;
    this.#components = components;
    this.#keys = [key];
    components.link.setMembers(members);
    components.link.setKeys(this.#keys);
    this.#swim = new Swim({ name, members, hasLifeguard }, components.random);
  }

  /** Rejects with a `CodedError`, for example if the port is in use. */
  async start(): Promise<void> {
    await this.#components.link.open({
      received: (from, content) => {
        const message = decodeSwimMessage(content);
        if (message) this.#step({ type: 'messageReceived', from, message });
      },
    });
    this.#step({ type: 'timePassed' });
  }

  /** Notifies the other members that this one is leaving. */
  async stop(): Promise<void> {
    this.#step({ type: 'leaveRequested' });
    this.#cancelTimer();
    this.#cancelKeyChange();
    await this.#components.link.close();
  }

  /**
   * Replaces the member list, which must include this member. Other members may receive the new
   * list at different times.
   */
  updateMembers(members: MemberList): void {
    this.#components.link.setMembers(members);
    this.#step({ type: 'membersChanged', members });
  }

  /**
   * Switches to a new gossip key. Old keys stay valid for a while, because members get the new one
   * at different times.
   */
  changeKey(key: GossipKey): void {
    const { clock, link } = this.#components;
    if (this.#keys.some(({ number }) => number >= key.number)) return;
    const setKeys = (keys: readonly GossipKey[]) => {
      this.#keys = keys;
      link.setKeys(keys);
    };
    setKeys([key, ...this.#keys].slice(0, limits.gossipKeys));
    this.#cancelKeyChange();
    this.#cancelKeyChange = clock.startTimer(KEY_CHANGE_MS, () => setKeys([key]));
  }

  /**
   * Reports whether another witness considers a member alive. While it does, gossip alone does not
   * declare that member dead.
   */
  vouch(member: string, isAlive: boolean): void {
    this.#step({ type: 'vouched', member, isAlive });
  }

  #step(input: SwimInput): void {
    const { clock } = this.#components;
    for (const effect of this.#swim.step(clock.elapsedMs(), input)) this.#execute(effect);
    // Cancel the timer, because most timeouts are ended by a response, and a stale timer would wake
    // the process for nothing.
    this.#cancelTimer();
    const wakeMs = this.#swim.nextWakeMs();
    if (wakeMs === Number.POSITIVE_INFINITY) return;
    const delayMs = Math.max(0, Math.ceil(wakeMs - clock.elapsedMs()));
    this.#cancelTimer = clock.startTimer(delayMs, () => this.#step({ type: 'timePassed' }));
  }

  #execute(effect: SwimEffect): void {
    const { link, onVerdict } = this.#components;
    if (effect.type === 'send')
      link.send(effect.to, encodeSwimMessage(effect.message, this.#frame));
    else onVerdict(effect);
  }
}
