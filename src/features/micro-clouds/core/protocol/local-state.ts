/**
 * A participant in one of its states. The states form an automaton, which is built from the local
 * type as far as it is used (Brzozowski, Derivatives of regular expressions, 1964).
 */
import type { Block } from './protocol.ts';
import { choice, isSame, type Message, messagesOf, type Protocol, partsOf } from './protocol.ts';

interface Content {
  readonly remaining: Protocol;
  /**
   * The messages that are ignored in this state: duplicates, and late messages from an abandoned
   * attempt.
   */
  readonly ignored: readonly Message[];
}

export class LocalState {
  readonly participant: string;
  /** Identifies the state. Equal states of a participant have the same number. */
  readonly number: number;
  readonly canSend: readonly Message[];
  readonly waitsFor: readonly Message[];
  /** Whether the session may end now. A participant is idle while it waits to be connected. */
  readonly canLeave: boolean;
  readonly #content: Content;
  readonly #known: Map<string, LocalState>;
  readonly #after = new Map<Message, LocalState | null>();

  constructor(participant: string, content: Content, known = new Map<string, LocalState>()) {
    const messages = [...new Set(movesOf(content.remaining).map(({ message }) => message))];
    this.participant = participant;
    this.number = known.size;
    this.canSend = messages.filter((message) => partsOf(message).from === participant);
    this.waitsFor = messages.filter((message) => partsOf(message).to === participant);
    this.canLeave =
      canEnd(content.remaining) ||
      (this.canSend.length === 0 && this.waitsFor.every((message) => partsOf(message).connects));
    this.#content = content;
    this.#known = known.set(JSON.stringify(content), this);
  }

  /**
   * The state after the participant has sent or received `message`, or null if the protocol does
   * not allow it.
   */
  after(message: Message): LocalState | null {
    const known = this.#after.get(message);
    if (known !== undefined) return known;
    const content = contentAfter(this.#content, message, this.participant);
    const next =
      content &&
      (this.#known.get(JSON.stringify(content)) ??
        new LocalState(this.participant, content, this.#known));
    this.#after.set(message, next);
    return next;
  }

  /** Describes the state for error messages, for example "state waits for ok from nodes". */
  describe(): string {
    const expected = [
      ...this.canSend.map(partsOf).map(({ label, to }) => `can send ${label} to ${to}`),
      ...this.waitsFor.map(partsOf).map(({ label, from }) => `waits for ${label} from ${from}`),
    ];
    return `${this.participant} ${expected.length === 0 ? 'has ended' : expected.join(' or ')}`;
  }
}

/**
 * Returns the participant's state after `message`, or null if it neither expects nor ignores the
 * message.
 */
function contentAfter(content: Content, message: Message, participant: string): Content | null {
  const moves = movesOf(content.remaining).filter((move) => isSame(move.message, message));
  if (moves.length === 0)
    return content.ignored.some((other) => isSame(other, message)) ? content : null;
  const abandoned = moves.find((move) => move.abandoned !== null)?.abandoned;
  // After a timeout, the participant sends no more messages of the abandoned attempt, but must
  // ignore those that still arrive.
  const ignored = abandoned
    ? [...content.ignored, ...messagesOf(abandoned)].filter(
        (one) => partsOf(one).to === participant,
      )
    : content.ignored;
  const repeatable = moves.map((move) => move.message).filter((one) => partsOf(one).repeats);
  return {
    remaining: merge(moves.map(({ next }) => next)),
    ignored: [...new Set([...ignored, ...repeatable])],
  };
}

/**
 * Merges branches that began with the same message into one choice, which a later message resolves.
 */
function merge(branches: readonly Protocol[]): Protocol {
  const different = new Map(branches.map((branch) => [JSON.stringify(branch), branch]));
  const [first = [], ...others] = different.values();
  return others.length === 0 ? first : [choice(first, ...others)];
}

/** Computes what a participant can do next from the remaining steps of its local type. */
interface Move {
  readonly message: Message;
  /** The steps that remain after the message. */
  readonly next: Protocol;
  /** The remaining steps of the attempt that this message abandons, or null. */
  readonly abandoned: Protocol | null;
}

/** The messages that the participant can send or receive next. */
function movesOf(remaining: Protocol): readonly Move[] {
  const [step, ...rest] = remaining;
  if (step === undefined || step === 'again') return [];
  if (typeof step === 'string') return [{ message: step, next: rest, abandoned: null }];
  const moves = movesInBlock(step).map((move) => ({ ...move, next: [...move.next, ...rest] }));
  return canEnd([step]) ? [...moves, ...movesOf(rest)] : moves;
}

/**
 * Whether the participant may be disconnected now. If a branch of a choice does not involve the
 * participant, it is not notified of that branch and waits until the session ends.
 */
function canEnd(remaining: Protocol): boolean {
  return remaining.every((step) => {
    if (typeof step === 'string') return false;
    if (step.type === 'attempt') return canEnd(step.branches[0] ?? []);
    return step.type === 'parallel' ? step.branches.every(canEnd) : step.branches.some(canEnd);
  });
}

function movesInBlock(block: Block): readonly Move[] {
  /**
   * Returns the moves of one branch. After each move, the block stays in place with that branch
   * advanced.
   */
  const movesInside = (branch: Protocol, at: number): readonly Move[] =>
    movesOf(branch).map((move) => ({
      ...move,
      next: [{ ...block, branches: block.branches.with(at, move.next) }],
    }));
  switch (block.type) {
    case 'choice':
      return block.branches.flatMap(movesOf);
    case 'loop':
      return block.branches
        .flatMap(movesOf)
        .map((move) => ({ ...move, next: repeat(move.next, block) }));
    case 'parallel':
      return block.branches.flatMap(movesInside);
    case 'attempt': {
      const [steps = [], afterTimeout = []] = block.branches;
      const late = movesOf(afterTimeout).map((move) => ({
        ...move,
        abandoned: [...steps, ...(move.abandoned ?? [])],
      }));
      return [...movesInside(steps, 0), ...late];
    }
  }
}

/** Replaces each `again` by the loop that it belongs to. */
function repeat(steps: Protocol, loop: Block): Protocol {
  return steps.map((step) => {
    if (step === 'again') return loop;
    if (typeof step === 'string' || step.type === 'loop') return step;
    return { ...step, branches: step.branches.map((branch) => repeat(branch, loop)) };
  });
}
