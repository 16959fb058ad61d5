/**
 * Appends each record exactly once, or reports that the outcome is unknown. The transaction
 * succeeds only if this replica is the leader, the previous record is unchanged, and the number of
 * the first record is unused. A retried transaction therefore does nothing, and its response shows
 * who wrote the record. A delayed transaction cannot succeed once leadership has been lost.
 */

import { sleep } from '../../async/sleep.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { ProposalFate } from '../../core/model/messages/leadership.ts';
import type { Clock } from '../../ports/clock.ts';
import { isExpected, isRefusal } from './etcd-error.ts';
import type { LeaderLease } from './leader-lease.ts';
import type { TransactionOutcome } from './map.ts';
import { type Append, termOf } from './records.ts';
import { retryDelayMs } from './retry-delay.ts';
import { readHead, type StoredLog } from './stored-log.ts';

export type AppendOutcome =
  | { readonly type: 'appended'; readonly revision: number }
  | { readonly type: 'dropped'; readonly fate: ProposalFate; readonly reason: string };

export interface AppendComponents {
  readonly clock: Clock;
  readonly stored: StoredLog;
  readonly lease: LeaderLease;
  /** Aborts when the log closes, which stops the retries. */
  readonly closing: AbortSignal;
}

/**
 * `previousRevision` is the revision of the previous record, or null if there has never been one.
 * Throws `etcd_damaged` if that revision has changed.
 */
export async function append(
  { clock, stored, lease, closing }: AppendComponents,
  records: Append,
  previousRevision: number | null,
): Promise<AppendOutcome> {
  const { map, keys } = stored;
  const first = keys.record(records.firstRecord);
  const conditions = [
    { key: keys.leader, revision: lease.term },
    { key: first, revision: 0 },
    ...(previousRevision === null
      ? []
      : [{ key: keys.record(records.firstRecord - 1), revision: previousRevision }]),
  ];
  const puts = records.records.map(
    (value, at) => ({ type: 'put', key: keys.record(records.firstRecord + at), value }) as const,
  );
  const gets = [
    { type: 'get', key: keys.leader, keysOnly: true },
    { type: 'get', key: first },
    { type: 'get', key: keys.head },
  ] as const;
  for (let failures = 0; ; failures += 1) {
    let outcome: TransactionOutcome | null = null;
    try {
      outcome = await map.transact(conditions, puts, gets, lease.expired);
    } catch (error) {
      if (!isExpected(error)) throw error;
      // A refusal is conclusive only on the first attempt. An earlier attempt may have succeeded
      // even though its response was lost.
      if (isRefusal(error) && failures === 0)
        return { type: 'dropped', fate: 'never', reason: error.message };
      if (isRefusal(error) || lease.expired.aborted || closing.aborted) {
        lease.end('no response to an append');
        return { type: 'dropped', fate: 'unknown', reason: error.message };
      }
    }
    if (outcome?.succeeded) return { type: 'appended', revision: outcome.revision };
    if (outcome !== null) return explainFailure(outcome, records.firstRecord, lease);
    await sleep(clock, retryDelayMs(failures), AbortSignal.any([lease.over, closing]));
  }
}

/** Finds out why the conditions did not hold, and whether the records were appended. */
function explainFailure(
  { found }: TransactionOutcome,
  firstRecord: number,
  lease: LeaderLease,
): AppendOutcome {
  const [leader, record, head] = found.map(({ items }) => items[0]);
  if (record !== undefined && termOf(firstRecord, record.value) === lease.term)
    return { type: 'appended', revision: record.revision };
  // This replica is still the leader, so no other replica can have written. The previous record
  // must have been modified from outside.
  if (leader?.revision === lease.term)
    throw new CodedError('etcd_damaged', `record ${firstRecord - 1} was modified`);
  const reason = 'another replica is the leader';
  lease.end(reason);
  const isCompacted = record === undefined && (readHead(head)?.oldestRecord ?? 0) > firstRecord;
  return { type: 'dropped', fate: isCompacted ? 'unknown' : 'never', reason };
}
