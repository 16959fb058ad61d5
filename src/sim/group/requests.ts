/**
 * Requests to a simulated replica. They pass through its real `RequestRouter`, and this file takes
 * the place of HTTP.
 */
import { refused } from '../../core/base/result.ts';
import type { ErrorCode } from '../../core/model/errors.ts';
import { mayForward } from '../../core/model/messages/leadership.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import type { ReplicaProcess } from './replica-process.ts';

export type GroupRequest = {
  /** The replicas that have forwarded the request. */
  readonly by: readonly string[];
} & (
  | { readonly request: ClientRequest; readonly key: string }
  /**
   * A read. `committedIndex` is the last entry that a leader had applied when the read was sent.
   */
  | { readonly committedIndex: number }
);

const READ: RequestResult = { ok: true, value: { effect: 'unchanged', name: '' } };

export function respond(process: ReplicaProcess, sent: GroupRequest): Promise<RequestResult> {
  const { group, name } = process.machine;
  const isRead = 'committedIndex' in sent;
  const serve = async (): Promise<RequestResult> => {
    if (!isRead) return await process.driver.submit(sent.request, sent.key);
    if (group.knobs.leadership === 'standing') group.checkers.read(process, sent.committedIndex);
    return READ;
  };
  return new Promise((resolve, reject) => {
    process.router
      .route({
        isRead,
        isQuery: isRead,
        needsNoLog: false,
        usageOf: null,
        isFromParent: false,
        isSenderKnown: () => true,
        isAborted: () => false,
        serve: () => resolve(serve()),
        forward: ({ id }) =>
          resolve(
            mayForward(name, sent.by)
              ? group.forward(process, id, { ...sent, by: [...sent.by, name] })
              : refusal('not_leading'),
          ),
        refuse: (code) => resolve(refusal(code)),
      })
      .catch(reject);
  });
}

export function refusal(code: ErrorCode): RequestResult {
  return refused({ code, what: '', details: [] });
}

/** Whether the client has to repeat the request, possibly to another replica. */
export function isRetryable(answer: RequestResult): boolean {
  return !answer.ok && ['unavailable', 'not_leading', 'no_quorum'].includes(answer.error.code);
}
