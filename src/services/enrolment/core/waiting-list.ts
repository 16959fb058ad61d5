/** The machines that have recently polled this replica without being able to join. */
import { enrolmentLimits } from './limits.ts';
import { POLL_MS_MAX, type WaitingListView, type WaitingMachine } from './schema.ts';

/** A machine on a bad link may miss a few polls. */
const LISTED_MS = 4 * POLL_MS_MAX;

/** All `elapsedMs` are monotonic. */
export class WaitingList {
  readonly #hasToken: (id: string) => boolean;
  readonly #entries = new Map<string, { machine: WaitingMachine; seenMs: number }>();
  /** When each token last had a machine that did not fit. */
  readonly #overflowMs = new Map<string, number>();

  constructor(hasToken: (id: string) => boolean) {
    this.#hasToken = hasToken;
  }

  /** A machine that `isLogged` is listed beyond the limits, because the state has its own. */
  add(machine: WaitingMachine, elapsedMs: number, isLogged = false): void {
    const known = this.#entries.get(machine.id)?.machine;
    if (!known && !isLogged && !this.#reservePlace(machine, elapsedMs)) return;
    const { sinceMs } = known ?? machine;
    this.#entries.set(machine.id, { machine: { ...machine, sinceMs }, seenMs: elapsedMs });
  }

  tokenOf(id: string): string | undefined {
    return this.#entries.get(id)?.machine.tokenId;
  }

  remove(id: string): void {
    this.#entries.delete(id);
  }

  view(elapsedMs: number): WaitingListView {
    const isStale = (tokenId: string, seenMs: number) =>
      elapsedMs - seenMs > LISTED_MS || !this.#hasToken(tokenId);
    for (const [id, { machine, seenMs }] of this.#entries)
      if (isStale(machine.tokenId, seenMs)) this.#entries.delete(id);
    for (const [tokenId, seenMs] of this.#overflowMs)
      if (isStale(tokenId, seenMs)) this.#overflowMs.delete(tokenId);
    return {
      items: [...this.#entries.values()].map(({ machine }) => machine),
      overflowingTokens: [...this.#overflowMs.keys()],
    };
  }

  /** In a full list, the address with the most machines loses one, so a flood hides no shop. */
  #reservePlace({ address, tokenId }: WaitingMachine, elapsedMs: number): boolean {
    const { items } = this.view(elapsedMs);
    const ofToken = items.filter((one) => one.tokenId === tokenId);
    const isTokenFull = ofToken.length >= enrolmentLimits.waitingMachinesPerToken;
    if (!isTokenFull && items.length < enrolmentLimits.waitingMachines) return true;
    this.#overflowMs.set(tokenId, elapsedMs);
    const counts = new Map<string, number>();
    let busiest = { id: '', count: 0 };
    for (const one of isTokenFull ? ofToken : items) {
      const count = (counts.get(one.address) ?? 0) + 1;
      counts.set(one.address, count);
      if (count > busiest.count) busiest = { id: one.id, count };
    }
    return busiest.count > (counts.get(address) ?? 0) + 1 && this.#entries.delete(busiest.id);
  }
}
