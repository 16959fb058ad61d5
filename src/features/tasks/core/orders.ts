/**
 * The orders in which tasks leave a queue. An order gives each part a rank when it is queued, in
 * milliseconds like a time, and lower ranks come first. So everything rises while it waits, and
 * nothing starves.
 */
export const QUEUE_ORDERS = ['fifo', 'shortest', 'priority'] as const;
export type QueueOrder = (typeof QUEUE_ORDERS)[number];

export interface RankFacts {
  readonly createdAtMs: number;
  readonly priority: number;
  /** How long it will probably run. */
  readonly expectedMs: number;
}

/** A task waits at most this many times longer than it runs for shorter ones that come later. */
const PATIENCE = 10;
/** One more level of priority is worth this time of waiting. */
const LEVEL_MS = 60_000;

export const RANKS: Readonly<Record<QueueOrder, (facts: RankFacts) => number>> = {
  fifo: ({ createdAtMs }) => createdAtMs,
  shortest: ({ createdAtMs, expectedMs }) => createdAtMs + PATIENCE * expectedMs,
  priority: ({ createdAtMs, priority }) => createdAtMs - LEVEL_MS * priority,
};
