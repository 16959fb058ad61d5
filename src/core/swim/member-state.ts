/**
 * What is known of a member, as one number: its incarnation and its status. Of two states the
 * higher one is newer (SWIM, section 4.2). So members agree once they have exchanged their states,
 * in whatever order these arrive.
 *
 * A member raises its incarnation to refute what others say of it.
 */

export const ALIVE = 0;
/** The member does not respond, and is declared dead unless it refutes this in time. */
export const SUSPECTED = 1;
export const DEAD = 2;
/** The member has stopped, and announced it. */
export const LEFT = 3;
/**
 * Another witness has vouched that the member is alive, so it is not suspected even if it does not
 * respond.
 */
export const VOUCHED = 4;

type Status = typeof ALIVE | typeof SUSPECTED | typeof DEAD | typeof LEFT | typeof VOUCHED;

const STATUSES = 8;
/** The member was never heard of. Every other state is higher. */
export const UNKNOWN = 0;
export const STATE_MAX = 2 ** 32 - 1;

/** The incarnation saturates, because a hostile member can send the highest one. */
export function stateOf(incarnation: number, status: Status): number {
  return Math.min(incarnation, incarnationOf(STATE_MAX)) * STATUSES + status;
}

/** The first state of a member. */
export const FIRST_ALIVE = stateOf(1, ALIVE);

export function incarnationOf(state: number): number {
  return Math.floor(state / STATUSES);
}

export function hasStatus(state: number, status: Status): boolean {
  return state !== UNKNOWN && state % STATUSES === status;
}

/** Whether the member counts as alive. A suspected one still does. */
export function isPresent(state: number): boolean {
  return hasStatus(state, ALIVE) || hasStatus(state, SUSPECTED) || hasStatus(state, VOUCHED);
}

/** Whether the member is expected to respond. */
export function isReachable(state: number): boolean {
  return hasStatus(state, ALIVE) || hasStatus(state, SUSPECTED);
}

/** Whether the number is a state that `stateOf` can return, or `UNKNOWN`. */
export function isState(value: number): boolean {
  return value === UNKNOWN || (value >= FIRST_ALIVE && value % STATUSES <= VOUCHED);
}
