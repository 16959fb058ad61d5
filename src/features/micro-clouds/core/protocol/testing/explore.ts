/**
 * Goes through every state that a session can reach, and checks:
 *  - Safety: each message reaches a participant that expects it, and none is left at the end.
 *  - Progress: the session can reach its end from every state.
 */
import { assert } from '../../../../../core/base/assert.ts';
import { type Protocol, partsOf } from '../protocol.ts';
import { nextEvents, openSession, type Session, type SessionEvent } from '../session.ts';

/**
 * The maximum number of messages in flight. Exceeding it means that a participant sends without
 * waiting for responses, so the state space would be infinite.
 */
const IN_FLIGHT_MAX = 20;

export interface Exploration {
  readonly states: number;
  /**
   * A readable description of a fault and the shortest trace that leads to it. Null if there is
   * none.
   */
  readonly fault: string | null;
}

interface State {
  readonly session: Session;
  /**
   * The last event on the shortest trace to this state, and the state before it. Null for the
   * initial state.
   */
  readonly reachedBy: { readonly event: SessionEvent; readonly before: State } | null;
  readonly reachedFrom: State[];
}

export function explore(localTypes: Readonly<Record<string, Protocol>>): Exploration {
  const states = statesFrom(openSession(localTypes));
  const canReachEnd = new Set(states.filter(({ session }) => isAtEnd(session)));
  // The loop also visits the states that it adds.
  for (const { reachedFrom } of canReachEnd)
    for (const state of reachedFrom) canReachEnd.add(state);
  const faulty = states.filter((state) => !canReachEnd.has(state));
  // Prefer a state with no further events, where the fault is easiest to see.
  const fault = faulty.find(({ session }) => nextEvents(session).length === 0) ?? faulty[0];
  return { states: states.length, fault: fault === undefined ? null : describeFault(fault) };
}

/** All states, those with the shortest trace first. */
function statesFrom(session: Session): readonly State[] {
  const states = new Map<string, State>();
  states.set(keyOf(session), { session, reachedBy: null, reachedFrom: [] });
  // The loop also visits the states that it adds.
  for (const state of states.values()) {
    for (const event of nextEvents(state.session)) {
      const { inFlight } = event.next;
      assert(inFlight.length <= IN_FLIGHT_MAX, `"${event.message}" is sent without end`);
      const key = keyOf(event.next);
      const next = states.get(key) ?? {
        session: event.next,
        reachedBy: { event, before: state },
        reachedFrom: [],
      };
      next.reachedFrom.push(state);
      states.set(key, next);
    }
  }
  return [...states.values()];
}

function keyOf({ participants, inFlight }: Session): string {
  return `${Object.values(participants).map(({ number }) => number)} ${inFlight}`;
}

function isAtEnd({ participants, inFlight }: Session): boolean {
  return inFlight.length === 0 && Object.values(participants).every(({ canLeave }) => canLeave);
}

function traceOf({ reachedBy }: State): readonly SessionEvent[] {
  return reachedBy ? [...traceOf(reachedBy.before), reachedBy.event] : [];
}

/**
 * Formats a fault as the trace that leads to it, one event per line, followed by what went wrong.
 */
function describeFault(state: State): string {
  const { session } = state;
  const events = traceOf(state).map(({ type, message }, index) => {
    const { from, to, label } = partsOf(message);
    const event =
      type === 'sent' ? `${from} sends ${label} to ${to}` : `${to} receives ${label} from ${from}`;
    return `${index + 1}. ${event}`;
  });
  const notReceived = session.inFlight.map((message) => {
    const { from, to, label } = partsOf(message);
    return `- ${to} has not received ${label} from ${from}`;
  });
  const waiting = Object.values(session.participants)
    .filter(({ canLeave }) => !canLeave)
    .map((participant) => `- ${participant.describe()}`);
  return [...events, 'Now the session cannot reach its end:', ...notReceived, ...waiting].join(
    '\n',
  );
}
