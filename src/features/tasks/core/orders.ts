/**
 * The policies that order the tasks in a queue. Each part gets a rank when it is queued, expressed
 * in milliseconds like a timestamp, and lower ranks come first. A waiting part therefore moves up
 * over time and never starves.
 */
export const QUEUE_ORDERS = ['fifo', 'shortest', 'priority'] as const;
export type QueueOrder = (typeof QUEUE_ORDERS)[number];

export interface RankFacts {
  readonly createdAtMs: number;
  readonly priority: number;
  /** The task's expected duration. */
  readonly expectedMs: number;
}

/** A task yields to shorter, later tasks for at most this multiple of its own duration. */
const PATIENCE = 10;
/** One priority level is equivalent to this much waiting time. */
const LEVEL_MS = 60_000;

export const RANKS: Readonly<Record<QueueOrder, (facts: RankFacts) => number>> = {
  fifo: ({ createdAtMs }) => createdAtMs,
  shortest: ({ createdAtMs, expectedMs }) => createdAtMs + PATIENCE * expectedMs,
  priority: ({ createdAtMs, priority }) => createdAtMs - LEVEL_MS * priority,
};
