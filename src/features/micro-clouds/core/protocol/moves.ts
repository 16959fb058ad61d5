/** Computes what a participant can do next from the remaining steps of its local type. */
import type { Block, Message, Protocol } from './protocol.ts';

export interface Move {
  readonly message: Message;
  /** The steps that remain after the message. */
  readonly next: Protocol;
  /** The remaining steps of the attempt that this message abandons, or null. */
  readonly abandoned: Protocol | null;
}

/** The messages that the participant can send or receive next. */
export function movesOf(remaining: Protocol): readonly Move[] {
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
export function canEnd(remaining: Protocol): boolean {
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
