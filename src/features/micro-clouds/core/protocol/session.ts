/**
 * A session: its participants and the messages between them. Messages between the same two
 * participants stay in order, while others can overtake each other.
 */
import { must } from '../../../../core/base/assert.ts';
import { LocalState } from './local-state.ts';
import { type Message, type Protocol, partsOf } from './protocol.ts';

export interface Session {
  readonly participants: Readonly<Record<string, LocalState>>;
  /** The messages that have been sent but not yet received, sorted by sender and receiver. */
  readonly inFlight: readonly Message[];
}

export interface SessionEvent {
  readonly type: 'sent' | 'received';
  readonly message: Message;
  /** The session after the event. */
  readonly next: Session;
}

export function openSession(localTypes: Readonly<Record<string, Protocol>>): Session {
  const participants = Object.entries(localTypes).map(([name, remaining]) => [
    name,
    new LocalState(name, { remaining, ignored: [] }),
  ]);
  return { participants: Object.fromEntries(participants), inFlight: [] };
}

/** The session after `message` was sent, or null if its sender may not send it now. */
export function send(session: Session, message: Message): Session | null {
  const participants = advance(session, partsOf(message).from, message);
  if (participants === null) return null;
  const link = linkOf(message);
  const place = session.inFlight.findIndex((other) => linkOf(other) > link);
  const { length } = session.inFlight;
  return {
    participants,
    inFlight: session.inFlight.toSpliced(place < 0 ? length : place, 0, message),
  };
}

/** The session after `message` was received, or null if its receiver does not expect it now. */
export function receive(session: Session, message: Message): Session | null {
  const first = session.inFlight.findIndex((other) => linkOf(other) === linkOf(message));
  if (session.inFlight[first] !== message) return null;
  const participants = advance(session, partsOf(message).to, message);
  return participants && { participants, inFlight: session.inFlight.toSpliced(first, 1) };
}

/**
 * Returns all events that can happen next. Repeated messages are left out, because their receivers
 * ignore them.
 */
export function nextEvents(session: Session): readonly SessionEvent[] {
  const sendable = Object.values(session.participants).flatMap(({ canSend }) => canSend);
  return [
    ...sendable.flatMap((message) => eventOf('sent', message, send(session, message))),
    ...session.inFlight.flatMap((message) =>
      eventOf('received', message, receive(session, message)),
    ),
  ];
}

function eventOf(
  type: SessionEvent['type'],
  message: Message,
  next: Session | null,
): readonly SessionEvent[] {
  return next === null ? [] : [{ type, message, next }];
}

function advance(
  { participants }: Session,
  name: string,
  message: Message,
): Session['participants'] | null {
  const next = must(participants[name], name).after(message);
  return next && { ...participants, [name]: next };
}

function linkOf(message: Message): string {
  const { from, to } = partsOf(message);
  return `${from} → ${to}`;
}
