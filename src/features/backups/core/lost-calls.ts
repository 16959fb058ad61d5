/** How a client follows a job, which continues on its node while the link is down. */
import type { ErrorCode } from '../../../core/model/errors.ts';

export const JOB_RETRY_MS = 2_000;

/** Whether the error says nothing about the job, so that the client asks again. */
export function isLostCall(code: ErrorCode): boolean {
  return ['unreachable', 'unavailable', 'not_leading', 'no_quorum'].includes(code);
}

export function describeSilence(place: string): string {
  return `${place} is not responding; the job continues if the node is up`;
}
