/**
 * Ends the connections of former children. Membership is checked when a request begins, but a
 * stream, a download or an upload can last for as long as the child likes.
 *
 *  - admission/connections-end-too: Every connection that a child has opened is closed when the
 *    child is revoked, and shortly after it is removed.
 */
import type { Duplex } from 'node:stream';
import type { ChildRecord } from '../../core/model/messages/membership.ts';
import type { Clock } from '../../ports/clock.ts';

/** A removed child still has to receive the empty desired state that stops its instances. */
const REMOVAL_GRACE_MS = 10_000;

interface ChildConnectionsComponents {
  readonly clock: Clock;
  readonly findChild: (name: string) => Pick<ChildRecord, 'isRevoked'> | undefined;
}

export class ChildConnections {
  readonly #components: ChildConnectionsComponents;
  readonly #byChild = new Map<string, Set<Duplex>>();

  constructor(components: ChildConnectionsComponents) {
    this.#components = components;
  }

  add(child: string, connection: Duplex): void {
    const open = this.#byChild.get(child) ?? new Set<Duplex>();
    this.#byChild.set(child, open.add(connection));
    connection.once('close', () => open.delete(connection));
  }

  /** Must be called whenever the state has changed. */
  closeFormer(): void {
    const { clock, findChild } = this.#components;
    for (const [child, open] of this.#byChild) {
      const record = findChild(child);
      if (record && !record.isRevoked) continue;
      this.#byChild.delete(child);
      for (const connection of open) {
        const close = () => connection.destroy();
        if (record) close();
        else connection.once('close', clock.startTimer(REMOVAL_GRACE_MS, close));
      }
    }
  }
}
