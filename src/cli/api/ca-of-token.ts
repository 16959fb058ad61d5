/** Decides whether the command line may send a token to a server that it does not know. */
import { caResponseSchema } from '../../core/model/join.ts';
import { isTokenOfUser } from '../../core/model/token.ts';
import { leadsToCa } from '../../formats/endorsements.ts';
import { isRecord } from './failures.ts';

/**
 * The CA in the server's answer to `/v1/ca`, if it has the fingerprint in the token. The token of a
 * user may also go to a cluster below that CA. Null: the token belongs to another orchestrator.
 */
export function caOfToken(token: string, fingerprint: string, answer: unknown): string | null {
  if (!isRecord(answer) || typeof answer.caPem !== 'string') return null;
  const shown = isTokenOfUser(token) ? caResponseSchema.safeParse(answer).data : undefined;
  const isTrusted = leadsToCa(fingerprint, answer.caPem, shown?.endorsements ?? [], Date.now());
  return isTrusted ? answer.caPem : null;
}
