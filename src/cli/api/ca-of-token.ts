/** Decides whether the command line may send a token to a server that it does not know. */

import { caResponseSchema } from '../../core/model/messages/join.ts';
import { isSiteToken, isTokenOfUser, parseToken } from '../../core/model/token.ts';
import { parseBounded } from '../../core/model/validation.ts';
import { leadsToCa } from '../../formats/endorsements.ts';
import { fingerprintOfCa, followRotations, lineageOf } from '../../formats/pinned-ca.ts';
import type { ClusterPath } from '../context/cluster-path.ts';
import type { Credential } from './credential.ts';
import { isRecord } from './failures.ts';

/**
 * Returns the CA from the server's response to `/v1/ca`, if it matches the fingerprint in the
 * token. With `site`, it must be the CA of that cluster below. Returns null if the server must not
 * get the token.
 */
export function caOfToken(
  { site = [], token }: { readonly site?: ClusterPath | undefined; readonly token: string },
  fingerprint: string,
  answer: unknown,
): string | null {
  if (!isRecord(answer) || typeof answer.caPem !== 'string') return null;
  const shown = isTokenOfUser(token) ? parseBounded(caResponseSchema, answer).data : undefined;
  // A site token already names its own cluster's CA, so no path to a cluster below applies.
  const wanted = { fingerprint, path: isSiteToken(token) ? [] : site };
  const isTrusted = leadsToCa(wanted, answer.caPem, shown?.endorsements ?? [], Date.now());
  return isTrusted ? answer.caPem : null;
}

/**
 * Returns the server's current CA, with a token that names it, if rotations have led to it from
 * both the trusted CA and the token's CA. `trusted` is a certificate or a fingerprint.
 */
export function credentialAfterRotation(
  token: string,
  trusted: string,
  answer: unknown,
): Credential | null {
  const history = parseBounded(caResponseSchema, answer).data;
  if (!history?.formerCas) return null;
  const [lineage, parsed] = [lineageOf(history), parseToken(token)];
  const needed = [
    fingerprintOfCa(trusted) ?? trusted,
    ...(parsed.ok ? [parsed.value.caFingerprint] : []),
  ];
  if (!needed.every((one) => lineage.includes(one))) return null;
  return { token: followRotations(token, history), caPem: history.caPem };
}
