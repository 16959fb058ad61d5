/** Deletes a volume at the child that keeps it, over a connection from there. */
import { asCoded, readAnswer } from '../../../adapters/tls/call.ts';
import { callChild, type DialChild } from '../../../api/child-api.ts';
import type { Clock } from '../../../ports/clock.ts';

/** A node may have to delete many files, and a cluster first calls its node. */
const ANSWER_TIMEOUT_MS = 120_000;

/** Rejects with the error of the child, or with `unreachable`. */
export async function deleteChildVolume(
  { clock, dial }: { readonly clock: Clock; readonly dial: DialChild },
  child: string,
  owner: string,
  name: string,
): Promise<void> {
  const late = new AbortController();
  const cancelTimer = clock.startTimer(ANSWER_TIMEOUT_MS, () => late.abort());
  const path = `/v1/volumes/${encodeURIComponent(`${owner}/${name}`)}`;
  try {
    const answer = await callChild(dial, { child, method: 'DELETE', path, signal: late.signal });
    if (answer.statusCode === 404)
      answer.resume(); // it never got the instance
    else await readAnswer(answer, child);
  } catch (error) {
    throw asCoded(error, child);
  } finally {
    cancelTimer();
  }
}
