/**
 * Set for a node that a pair's agent has started, to the `pair` of its machine's header. It has a
 * file of its own, because every start of the program loads it.
 */
export const PAIR_VARIABLE = 'TENDRIL_PAIR';
