/** Reads the output of an instance from the child that runs it. */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { callChild } from '../../api/child-api.ts';
import { CodedError } from '../../core/model/errors.ts';
import { logsPath } from '../../core/model/views/log-options.ts';
import type { Clock } from '../../ports/clock.ts';
import type { LogQuery } from '../../ports/runtime.ts';

/** Until the headers arrive. A cluster first waits up to 15 s for its node to dial back. */
const ANSWER_TIMEOUT_MS = 30_000;

/**
 * `connection` was dialled by the child. `node`: the path from the child to the node that has the
 * output, if the child cannot know it. Throws `not_found`, `conflict`, `unavailable` and
 * `unreachable`.
 */
export async function readInstanceLogs(
  clock: Clock,
  connection: Duplex,
  instance: string,
  options: LogQuery,
  node?: string,
): Promise<IncomingMessage> {
  const path = logsPath(instance, { ...options, tail: options.tailLines, node });
  const cancelTimer = clock.startTimer(ANSWER_TIMEOUT_MS, () => connection.destroy());
  const call = { child: 'its node', method: 'GET', path, signal: options.signal };
  const answer = await callChild(() => Promise.resolve(connection), call).finally(cancelTimer);
  if (answer.statusCode === 200) return answer;
  connection.destroy();
  throw new CodedError(
    answer.statusCode === 404 ? 'not_found' : 'unavailable',
    `the output of ${instance}`,
  );
}
