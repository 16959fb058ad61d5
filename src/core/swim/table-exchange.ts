/**
 * Anti-entropy: every ping carries a part of the sender's table, and its `ack` the same part of the
 * receiver's, so an update that has missed a member still arrives this way.
 *
 * Usually the part is a page of states, and the next ping carries the next page. A member that has
 * not heard of all others sends one bit for each member instead. These bits fit into one datagram
 * even with ten thousand members, so after about log2 N periods each member knows all others.
 */
import { limits } from '../base/limits/limits.ts';
import type { MemberTable } from './member-table.ts';
import type { TablePart } from './messages.ts';

export class TableExchange {
  readonly #table: MemberTable;
  #nextPage = 0;

  constructor(table: MemberTable) {
    this.#table = table;
  }

  /** The part of the table to send with the next ping. */
  next(): TablePart {
    const { list, isComplete } = this.#table;
    if (!isComplete && list.size > limits.gossipPage) return this.#known();
    const from = this.#nextPage < list.size ? this.#nextPage : 0;
    this.#nextPage = from + limits.gossipPage;
    return this.#page(from);
  }

  /** The part of this member's table that corresponds to `part`. */
  answerTo(part: TablePart): TablePart {
    return part.type === 'known' ? this.#known() : this.#page(part.from);
  }

  receive(part: TablePart): void {
    if (part.type === 'known') this.#receiveKnown(part.bits);
    else
      for (const [at, state] of part.states.entries())
        this.#table.receive({ member: part.from + at, state, witness: null });
  }

  #receiveKnown(bits: Uint8Array): void {
    const { known, isComplete } = this.#table;
    if (isComplete || bits.length !== known.length) return;
    for (let at = 0; at < known.length; at += 1) {
      const unknown = (bits[at] ?? 0) & ~(known[at] ?? 0);
      for (let bit = 0; unknown >> bit !== 0; bit += 1)
        if ((unknown >> bit) & 1) this.#table.hearOf(8 * at + bit);
    }
  }

  #known(): TablePart {
    return { type: 'known', bits: this.#table.known.slice() };
  }

  #page(from: number): TablePart {
    return { type: 'page', from, states: this.#table.states(from, from + limits.gossipPage) };
  }
}
