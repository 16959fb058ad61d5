/**
 * Ensures uplink/ordered-delivery and uplink/reopen-on-loss (ports/uplink.ts) for the parent, with
 * any broker. MQTT 3.1.1 with QoS 1 may deliver a message twice, and a broker that is full or was
 * restarted loses messages. Sessions begin with a hello and number their reports, so duplicates and
 * gaps are detected.
 */
import type { UpMessage } from '../../core/model/messages/messages.ts';

/**
 * How a child's message fits into its session. `broken` means that a message is missing, so the
 * session must end and restart with a hello.
 */
export type SequenceVerdict = 'begins' | 'follows' | 'duplicate' | 'broken';

export class ChildOrder {
  readonly #sessions = new Map<string, { readonly session: string; sequence: number }>();

  judge(child: string, message: UpMessage): SequenceVerdict {
    const current = this.#sessions.get(child);
    if (message.type === 'hello') {
      if (current?.session === message.session) return 'duplicate';
      this.#sessions.set(child, { session: message.session, sequence: 0 });
      return 'begins';
    }
    if (current?.session !== message.session) return 'broken';
    // The parent requests each part of an inventory, and checks their order itself.
    if (message.inventory) return 'follows';
    if (message.sequence <= current.sequence) return 'duplicate';
    if (message.sequence > current.sequence + 1) return 'broken';
    current.sequence = message.sequence;
    return 'follows';
  }

  isOpen(child: string): boolean {
    return this.#sessions.has(child);
  }

  /** Ends the child's session. Returns whether it had one. */
  end(child: string): boolean {
    return this.#sessions.delete(child);
  }

  /** Ends all sessions and returns the names of the children. */
  endAll(): string[] {
    const children = [...this.#sessions.keys()];
    this.#sessions.clear();
    return children;
  }
}
