/**
 * Chooses which replica of an orchestrator a client contacts next, and after what delay. The
 * clients are children and the command line, which report how each attempt went.
 *
 * Invariants:
 *  - failover/keep-working-replica: A client stays with a replica that works.
 *  - failover/try-each-once: In one round a client tries every replica once, with almost no delay
 *    in between, so it finds the leader quickly. The small delay is random, so that thousands of
 *    clients do not arrive at the same instant.
 *  - failover/growing-back-off: The delays between rounds grow until a replica works. They also
 *    grow when connections to the same replica repeatedly close early, as when two children with
 *    the same name replace each other's connection.
 *  - failover/follow-leader-hint: A replica can name the leader as a hint. The hint is tried next
 *    unless it was already tried in this round, because two replicas may name each other. Within
 *    a round, one unknown address cannot lead to another, or a thief could keep a client busy.
 *  - failover/keep-configured-address: The configured address is always kept, because the addresses
 *    that replicas announce may not be reachable from here.
 *  - failover/candidates-first: Addresses that a search has found are tried before the other
 *    untried ones, but do not become known addresses.
 */
import { limits } from './limits/limits.ts';
import { pick, type Random } from './prng.ts';

/** The longest delay between two addresses of one round. */
const IN_ROUND_MS = 50;
/**
 * The delays between rounds, each with 50 % jitter. The longest is below 30 s, which is how long a
 * restarted orchestrator waits for its children.
 */
const BETWEEN_ROUNDS_MS = [100, 250, 500, 1_000, 2_000, 4_000, 8_000, 15_000] as const;
/**
 * The connect timeouts in the first rounds, if there are other addresses to try. They leave time
 * for a lost SYN to be retransmitted, after 1 s and then after another 2 s (RFC 6298, section 2).
 */
const CONNECT_MS = [2_000, 4_000] as const;

export interface NextAddress {
  /** The delay before the client tries `current`. */
  readonly pauseMs: number;
  /** Whether every address has been tried in this round. */
  readonly isRoundOver: boolean;
}

export class Addresses {
  readonly #configured: string;
  readonly #random: Random;
  /** All addresses, the configured one included. */
  #all: readonly string[];
  #current: string;
  #candidates: readonly string[] = [];
  /** Addresses that failed in this round. */
  readonly #tried = new Set<string>();
  /** Failed rounds since an address last worked. */
  #rounds = 0;
  /** How many consecutive connections to the same address closed early. */
  #earlyLosses: { readonly address: string; readonly count: number } | null = null;

  /** `learned` holds the addresses that replicas announced earlier, with the leader's first. */
  constructor(init: {
    readonly configured: string;
    readonly learned?: readonly string[];
    readonly random: Random;
  }) {
    this.#configured = init.configured;
    this.#random = init.random;
    this.#all = this.#withConfigured(init.learned ?? []);
    this.#current = this.#all[0] ?? this.#configured;
  }

  /** The address that works, or else the next one to try. */
  get current(): string {
    return this.#current;
  }

  /** All addresses, the current one first. */
  get all(): readonly string[] {
    return [this.#current, ...this.#all.filter((address) => address !== this.#current)];
  }

  /** The addresses that the last search has found, and that were not known. */
  get candidates(): readonly string[] {
    return this.#candidates;
  }

  /** Whether there is no other address to try. */
  get isOnly(): boolean {
    return this.#all.length < 2;
  }

  /** The timeout for connecting to the current address, or null for no timeout. */
  get connectMs(): number | null {
    return this.isOnly ? null : (CONNECT_MS[this.#rounds] ?? null);
  }

  /** Replaces the learned addresses. Returns whether they changed. `current` stays the same. */
  update(addresses: readonly string[]): boolean {
    const previous = new Set(this.#all);
    this.#all = this.#withConfigured(addresses);
    this.suggest(this.#candidates);
    return (
      this.#all.length !== previous.size || this.#all.some((address) => !previous.has(address))
    );
  }

  /** Replaces the candidates (failover/candidates-first). Returns whether one of them is new. */
  suggest(addresses: readonly string[]): boolean {
    const previous = this.#candidates;
    this.#candidates = addresses.filter((address) => !this.#all.includes(address));
    return this.#candidates.some((one) => one !== this.#current && !previous.includes(one));
  }

  /** Call this when the current address works. Its next failure begins a new round. */
  succeeded(): void {
    this.#tried.clear();
    this.#rounds = 0;
  }

  /**
   * Call this when a long-lived connection has closed. The client retries the same address
   * immediately.
   */
  lost(): NextAddress {
    this.#earlyLosses = null;
    return { pauseMs: this.#random.next() * IN_ROUND_MS, isRoundOver: false };
  }

  /** Call this when a long-lived connection has timed out. The client tries another address. */
  timedOut(): NextAddress {
    this.#earlyLosses = null;
    return this.failed();
  }

  /** Call this when a connection has closed soon after it opened (failover/growing-back-off). */
  lostEarly(): NextAddress {
    const earlier = this.#earlyLosses?.address === this.#current ? this.#earlyLosses.count : 0;
    this.#earlyLosses = { address: this.#current, count: earlier + 1 };
    const next = this.failed();
    return earlier === 0
      ? next
      : { ...next, pauseMs: Math.max(next.pauseMs, this.#pauseMs(earlier - 1)) };
  }

  /**
   * Call this when the current address does not work. `hint` is the leader's address, if the
   * replica named one.
   */
  failed(hint: string | null = null): NextAddress {
    this.#tried.add(this.#current);
    const untried = this.#all.filter((address) => !this.#tried.has(address));
    const isKnown = (one: string) => this.#all.includes(one) || this.#candidates.includes(one);
    const isHintUseful =
      hint !== null && !this.#tried.has(hint) && (isKnown(hint) || isKnown(this.#current));
    const preferred = isHintUseful ? hint : this.#candidates.find((one) => !this.#tried.has(one));
    if (preferred !== undefined || untried.length > 0) {
      this.#current = preferred ?? pick(this.#random, untried);
      return { pauseMs: this.#random.next() * IN_ROUND_MS, isRoundOver: false };
    }
    const pauseMs = this.#pauseMs(this.#rounds);
    this.#rounds += 1;
    this.#tried.clear();
    this.#current = hint ?? this.#candidates[0] ?? pick(this.#random, this.#all);
    return { pauseMs, isRoundOver: true };
  }

  #pauseMs(failedRounds: number): number {
    return (
      (BETWEEN_ROUNDS_MS[Math.min(failedRounds, BETWEEN_ROUNDS_MS.length - 1)] ?? 0) *
      (0.5 + this.#random.next())
    );
  }

  #withConfigured(addresses: readonly string[]): readonly string[] {
    const distinct = [...new Set(addresses)].slice(0, limits.orchestratorAddresses);
    // Always keep the configured address, because the announced ones may be unreachable from here
    // (failover/keep-configured-address).
    return distinct.includes(this.#configured) ? distinct : [...distinct, this.#configured];
  }
}
