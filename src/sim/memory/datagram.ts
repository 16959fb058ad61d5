/**
 * Datagrams over a simulated network, on any clock. With a virtual clock, a run depends only on its
 * seed. The network loses datagrams, delays each by a different amount, and can be cut between
 * members.
 */
import { assert } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { chance, type Random } from '../../core/base/prng.ts';
import { MemberList } from '../../core/swim/member-list.ts';
import type { Clock } from '../../ports/clock.ts';
import type { DatagramLink, DatagramListener, GossipKey } from '../../ports/datagram.ts';

export interface DatagramNetworkComponents {
  readonly clock: Clock;
  readonly random: Random;
}

export interface DatagramNetworkInit {
  /** The base latency of a datagram. Each takes up to `jitterMs` longer. */
  readonly latencyMs: number;
  readonly jitterMs: number;
  /** The fraction of datagrams that is lost. */
  lossRate: number;
}

export class DatagramNetwork {
  readonly init: DatagramNetworkInit;
  readonly #components: DatagramNetworkComponents;
  readonly #ends = new Map<string, DatagramEnd>();
  /** The directions that are cut, each from one member to another. */
  readonly #cuts = new Set<string>();
  /** The number of datagrams sent so far. */
  sent = 0;

  constructor(components: DatagramNetworkComponents, init: DatagramNetworkInit) {
    this.#components = components;
    this.init = init;
  }

  /** Starts a member, terminating its previous process if there is one. */
  link(name: string): DatagramLink {
    this.#ends.get(name)?.end();
    const end = new DatagramEnd(this, name);
    this.#ends.set(name, end);
    return end;
  }

  /** Terminates a member's process. */
  crash(name: string): void {
    this.#ends.get(name)?.end();
  }

  /** Drops what `from` sends to `to`, until `heal`. */
  cut(from: string, to: string): void {
    this.#cuts.add(`${from} ${to}`);
  }

  heal(from: string, to: string): void {
    this.#cuts.delete(`${from} ${to}`);
  }

  carry(datagram: Datagram, to: string): void {
    const { clock, random } = this.#components;
    const { latencyMs, jitterMs, lossRate } = this.init;
    this.sent += 1;
    const delayMs = latencyMs + random.next() * jitterMs;
    const isLost = chance(random, lossRate) || this.#cuts.has(`${datagram.from} ${to}`);
    if (!isLost) clock.startTimer(delayMs, () => this.#ends.get(to)?.arrived(datagram));
  }
}

interface Datagram {
  readonly from: string;
  readonly keys: readonly GossipKey[];
  readonly content: Uint8Array;
}

class DatagramEnd implements DatagramLink {
  readonly #network: DatagramNetwork;
  readonly #name: string;
  #listener: DatagramListener | null = null;
  #members = new MemberList([]);
  #keys: readonly GossipKey[] = [];

  constructor(network: DatagramNetwork, name: string) {
    this.#network = network;
    this.#name = name;
  }

  open(listener: DatagramListener): Promise<void> {
    this.#listener = listener;
    return Promise.resolve();
  }

  setMembers(members: MemberList): void {
    this.#members = members;
  }

  setKeys(keys: readonly GossipKey[]): void {
    this.#keys = keys;
  }

  send(to: string, content: Uint8Array): void {
    assert(content.length <= limits.datagramContentBytes, `a datagram of ${content.length} bytes`);
    if (this.#listener === null || this.#members.addressOf(to) === null) return;
    this.#network.carry({ from: this.#name, keys: this.#keys, content: content.slice() }, to);
  }

  close(): Promise<void> {
    this.end();
    return Promise.resolve();
  }

  end(): void {
    this.#listener = null;
  }

  arrived({ from, keys, content }: Datagram): void {
    if (this.#members.has(from) && keys.some((key) => this.#hasKey(key)))
      this.#listener?.received(from, content);
  }

  #hasKey({ number, secret }: GossipKey): boolean {
    return this.#keys.some(
      (key) =>
        key.number === number &&
        (key.secret === secret || key.secret.every((byte, at) => byte === secret[at])),
    );
  }
}
