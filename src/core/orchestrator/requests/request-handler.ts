/** What the handlers of requests have in common. */
import { type Result, refused } from '../../base/result.ts';
import type { ErrorCode } from '../../model/errors.ts';
import type { ClientRequest, RequestRefusal } from '../../model/requests.ts';
import type { Changes, RequestResult } from '../state/changes.ts';
import type { OrchestratorState } from '../state/state.ts';

export type RequestOf<T extends ClientRequest['type']> = Extract<ClientRequest, { type: T }>;

/** Applies a committed request. If it cannot be granted, it changes nothing and returns why. */
export type RequestHandler<T extends ClientRequest['type']> = (
  state: OrchestratorState,
  request: RequestOf<T>,
  changes: Changes,
  atMs: number,
) => RequestResult;

export function refuseRequest(code: ErrorCode, what: string): Result<never, RequestRefusal> {
  return refused({ code, what, details: [] });
}
