/**
 * Searches for an orchestrator whose known addresses do not work (ADR 0008).
 *
 *  - discovery/only-while-disconnected: A member does not search while its link is open, nor when
 *    the link reopens within a few seconds.
 */
import type { Clock } from '../ports/clock.ts';
import type { Uplink } from '../ports/uplink.ts';

const FIRST_DELAY_MS = 5_000;
const INTERVAL_MS = 10_000;

export interface RepeatedSearchComponents {
  readonly clock: Clock;
  readonly isNeeded: () => boolean;
  readonly search: () => Promise<void>;
  readonly onFailure: (error: unknown) => void;
}

/** Runs one search at a time, for as long as it is needed. */
export class RepeatedSearch {
  readonly #components: RepeatedSearchComponents;
  /** Not null while a search is scheduled or running. */
  #cancelTimer: (() => void) | null = null;
  #isStopped = false;

  constructor(components: RepeatedSearchComponents) {
    this.#components = components;
  }

  /** Call this when a search may have become necessary. */
  check(): void {
    this.#schedule(FIRST_DELAY_MS);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  #schedule(delayMs: number): void {
    const { clock, isNeeded } = this.#components;
    if (this.#isStopped || this.#cancelTimer !== null || !isNeeded()) return;
    this.#cancelTimer = clock.startTimer(delayMs, () => void this.#run());
  }

  async #run(): Promise<void> {
    const { isNeeded, search, onFailure } = this.#components;
    if (isNeeded()) await search().catch(onFailure);
    this.#cancelTimer = null;
    this.#schedule(INTERVAL_MS);
  }
}

export interface ParentSearchComponents
  extends Pick<RepeatedSearchComponents, 'clock' | 'onFailure'> {
  /** Resolves to whether it has found an address that is new to the uplink. */
  readonly search: () => Promise<boolean>;
}

export class ParentSearch {
  readonly #search: RepeatedSearch;
  /** The uplink, while it is trying to connect. */
  #connecting: Uplink | null = null;
  #hasRequestFailed = false;

  constructor({ search, ...components }: ParentSearchComponents) {
    this.#search = new RepeatedSearch({
      ...components,
      isNeeded: () => this.#connecting !== null || this.#hasRequestFailed,
      search: async () => {
        this.#hasRequestFailed = false;
        // A dial to an old address would otherwise run until its timeout.
        if (await search()) this.#connecting?.reopen('the orchestrator has another address');
      },
    });
  }

  /** Wraps an uplink, to search while it is not connected. */
  watch(uplink: Uplink): Uplink {
    const setConnecting = (isConnecting: boolean): void => {
      this.#connecting = isConnecting ? uplink : null;
      this.#hasRequestFailed = false;
      this.#search.check();
    };
    return {
      open: (listener) => {
        setConnecting(true);
        uplink.open({
          opened: () => {
            setConnecting(false);
            listener.opened();
          },
          received: (message) => listener.received(message),
          closed: (...details) => {
            setConnecting(true);
            listener.closed(...details);
          },
        });
      },
      send: (message) => uplink.send(message),
      reopen: (reason) => uplink.reopen(reason),
      close: () => {
        setConnecting(false);
        return uplink.close();
      },
    };
  }

  /** Searches once, for a member that has no uplink of its own, such as a follower of a site. */
  requestFailed(): void {
    this.#hasRequestFailed = true;
    this.#search.check();
  }

  stop(): void {
    this.#search.stop();
  }
}
