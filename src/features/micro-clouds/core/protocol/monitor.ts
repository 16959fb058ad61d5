/**
 * Compares the messages that real processes send with a protocol. The monitor learns when a message
 * is sent, but not when it is received. It supposes that a participant has received a message if
 * its next step needs it. So slow, lost and repeated messages cause no false alarm.
 */
import type { LocalState } from './local-state.ts';
import { isSame, type Message, type Protocol, partsOf, projections } from './protocol.ts';
import { openSession, receive, type Session, send } from './session.ts';

/** A protocol's automata are built lazily and shared by its monitors. */
const starts = new WeakMap<Protocol, Session>();

export class ProtocolMonitor {
  #session: Session;

  constructor(protocol: Protocol) {
    this.#session = starts.get(protocol) ?? openSession(projections(protocol));
    starts.set(protocol, this.#session);
  }

  /**
   * Checks the next sent message. Returns null if it conforms to the protocol, and otherwise what
   * its sender could have done instead. A non-conforming message leaves the state unchanged.
   */
  check(message: Message): string | null {
    const { from } = partsOf(message);
    const before = this.#session.participants[from];
    // Accept a repeated message without changing the state, because its receiver ignores it.
    if (before && before.after(message) === before) return null;
    for (let session = this.#session; ;) {
      const sender = session.participants[from];
      if (sender === undefined) return `${from} does not take part`;
      const sent = send(session, message);
      if (sent !== null) {
        this.#session = sent;
        return null;
      }
      const received = receiveNext(session, sender);
      if (received === null) return sender.describe();
      session = received;
    }
  }
}

/**
 * The session after the participant has received one more message, or null if there is none.
 * Timeout notices are delivered last, because the participant may have acted before they arrived.
 */
function receiveNext(session: Session, { participant, waitsFor }: LocalState): Session | null {
  const rank = (message: Message) => waitsFor.findIndex((expected) => isSame(expected, message));
  const [next = null] = session.inFlight
    .filter((message) => partsOf(message).to === participant)
    .sort((a, b) => rank(a) - rank(b))
    .flatMap((message) => receive(session, message) ?? []);
  return next;
}
