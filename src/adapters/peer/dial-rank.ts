/**
 * Decides which of two connections between the same replicas is kept. Either replica may dial,
 * because the other may be unreachable behind a NAT. Two connections can therefore begin at once,
 * and one side can mistake a broken connection for a working one.
 *
 * Each dial carries a number that is higher than any that the dialling replica has seen between the
 * two. The higher number wins, and on a tie the dial from the smaller id wins. Both sides know the
 * number and the dialler of every connection, so they reach the same decision. Examples, where r1
 * dials r2:
 *
 *  - r1 dials with 1 while r2 dials with 1: r1's connection is kept, because its id is smaller.
 *  - r1 dials with 2, and r2 still has connection 1, which is broken: connection 2 replaces it.
 *  - r1 has restarted and dials with 1, and r2 still has connection 2, which is broken: r2 refuses
 *    and reports 2, so r1 dials again with 3.
 */
import type { ReplicaId } from '../../core/raft/membership.ts';

export interface DialRank {
  readonly number: number;
  readonly dialler: ReplicaId;
}

export function outranks(a: DialRank, b: DialRank): boolean {
  return a.number > b.number || (a.number === b.number && a.dialler < b.dialler);
}

/** Parses the number that a peer sends. Null if it is invalid. */
export function parseDialNumber(text: unknown): number | null {
  return typeof text === 'string' && /^[1-9][0-9]{0,14}$/.test(text) ? Number(text) : null;
}
