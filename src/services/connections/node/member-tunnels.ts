/** Limits the tunnels that each child and each replica has open to this orchestrator. */
import type { Duplex } from 'node:stream';
import { limits } from '../../../core/base/limits/limits.ts';

export class MemberTunnels {
  /** The open tunnels of each member, oldest first. */
  readonly #open = new Map<string, Set<Duplex>>();

  /**
   * Registers a tunnel, closing the member's oldest if it has too many. The newest is kept because,
   * after a link failure, older tunnels may be dead without having closed.
   */
  add(member: string, connection: Duplex): void {
    const open = this.#open.get(member) ?? new Set<Duplex>();
    this.#open.set(member, open.add(connection));
    connection.once('close', () => {
      if (open.delete(connection) && open.size === 0) this.#open.delete(member);
    });
    const [oldest] = open;
    if (!oldest || open.size <= limits.memberTunnels) return;
    open.delete(oldest);
    oldest.destroy();
  }

  closeRemoved(isMember: (member: string) => boolean): void {
    for (const [member, open] of this.#open)
      if (!isMember(member)) for (const connection of open) connection.destroy();
  }
}
