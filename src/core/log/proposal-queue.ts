/**
 * Proposals that wait for the disk. All that arrive during a sync share the next one. This is group
 * commit (DeWitt et al., "Implementation techniques for main memory database systems", 1984,
 * section 5.2), and lets a log commit far more often than a disk can sync. The queue is bounded, so
 * overload is refused before it costs memory.
 */
import { limits } from '../base/limits/limits.ts';

export interface Proposal {
  /** The number that the proposer has given the proposal. */
  readonly proposal: number;
  readonly data: Uint8Array;
}

export class ProposalQueue {
  #waiting: Proposal[] = [];
  #bytes = 0;

  get size(): number {
    return this.#waiting.length;
  }

  /** Adds the proposal, or returns the reason why it is refused. */
  offer(proposal: Proposal): string | null {
    const { length } = proposal.data;
    if (length > limits.logEntryBytes)
      return `an entry of ${length} bytes is over the limit of ${limits.logEntryBytes}`;
    if (this.#waiting.length >= limits.logQueueEntries)
      return `${limits.logQueueEntries} proposals are already waiting for the disk`;
    if (this.#bytes + length > limits.logQueueBytes)
      return `${this.#bytes} bytes of proposals are already waiting for the disk`;
    this.#waiting.push(proposal);
    this.#bytes += length;
    return null;
  }

  /**
   * Removes and returns the oldest proposals, as many as fit into one write. At least one, unless
   * the queue is empty.
   */
  takeBatch(): readonly Proposal[] {
    let count = 0;
    let bytes = 0;
    for (const { data } of this.#waiting) {
      if (
        count === limits.logBatchEntries ||
        (count > 0 && bytes + data.length > limits.logBatchBytes)
      )
        break;
      count += 1;
      bytes += data.length;
    }
    this.#bytes -= bytes;
    return this.#waiting.splice(0, count);
  }

  takeAll(): readonly Proposal[] {
    const all = this.#waiting;
    this.#waiting = [];
    this.#bytes = 0;
    return all;
  }
}
