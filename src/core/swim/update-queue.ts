/**
 * The updates that this member passes on, each in a limited number of messages (SWIM, section 4.1).
 * A newer state of the same member replaces an older one.
 */
import { limits } from '../base/limits/limits.ts';
import type { MemberUpdate } from './messages.ts';

/**
 * How many messages carry an update in addition to ln N. If each of N members passes an update on
 * to L others, it misses a fraction e^-L of them, which is one member for L = ln N. The extra
 * messages make a miss rare, and the table exchange repairs the rest.
 */
const MORE_MESSAGES = 2;

interface SpreadingUpdate {
  readonly update: MemberUpdate;
  sent: number;
}

export class UpdateQueue {
  /** The updates by member and witness, with the most recently sent ones last. */
  readonly #updates = new Map<number, SpreadingUpdate>();
  #messages = MORE_MESSAGES;

  get isEmpty(): boolean {
    return this.#updates.size === 0;
  }

  /** Drops all updates. */
  reset(members: number): void {
    this.#updates.clear();
    this.#messages = MORE_MESSAGES + Math.ceil(Math.log(members));
  }

  add(update: MemberUpdate): void {
    const witness = update.witness === null ? 0 : update.witness + 1;
    this.#updates.set(update.member * (limits.gossipMembers + 1) + witness, { update, sent: 0 });
  }

  /** The updates for one message. `stateOf` returns the current state of a member. */
  take(stateOf: (member: number) => number): readonly MemberUpdate[] {
    const taken: MemberUpdate[] = [];
    for (const [key, spreading] of [...this.#updates]) {
      if (taken.length === limits.gossipUpdates) break;
      const { update } = spreading;
      this.#updates.delete(key);
      if (stateOf(update.member) !== update.state) continue;
      taken.push(update);
      spreading.sent += 1;
      if (spreading.sent < this.#messages) this.#updates.set(key, spreading);
    }
    return taken;
  }
}
