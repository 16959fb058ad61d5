/**
 * The token of a user names the CA of the orchestrator that created it. A cluster below has its own
 * CA. So the cluster signs its CA with the key of the certificate that its parent gave it. These
 * endorsements, one for each level, lead from the CA of the cluster to the CA in the token.
 */
import { createHash, sign, verify, X509Certificate } from 'node:crypto';
import type { Endorsement } from '../core/model/join.ts';

/** `member`: the identity of the cluster at its parent. */
export function endorse(
  caPem: string,
  member: { readonly caPem: string; readonly certificatePem: string; readonly keyPem: string },
): Endorsement {
  return {
    parentCaPem: member.caPem,
    certificatePem: member.certificatePem,
    signature: sign('sha256', signedBytes(caPem), member.keyPem).toString('base64'),
  };
}

/** Whether `caPem` has this fingerprint, or belongs to a cluster below the CA that has it. */
export function leadsToCa(
  fingerprint: string,
  caPem: string,
  endorsements: readonly Endorsement[],
  nowMs: number,
): boolean {
  const [first, ...above] = endorsements;
  try {
    const { raw } = new X509Certificate(caPem);
    if (createHash('sha256').update(raw).digest('hex') === fingerprint) return true;
    if (first === undefined || !isValid(first, caPem, nowMs)) return false;
  } catch {
    return false; // the server has sent something that is no certificate
  }
  return leadsToCa(fingerprint, first.parentCaPem, above, nowMs);
}

function isValid(endorsement: Endorsement, caPem: string, nowMs: number): boolean {
  const member = new X509Certificate(endorsement.certificatePem);
  const signature = Buffer.from(endorsement.signature, 'base64');
  return (
    // A node has a certificate of the same CA, and must not get the tokens of users.
    /^URI:tendril:\/\/cluster\/[^/]+$/.test(member.subjectAltName ?? '') &&
    nowMs <= Date.parse(member.validTo) &&
    member.verify(new X509Certificate(endorsement.parentCaPem).publicKey) &&
    verify('sha256', signedBytes(caPem), member.publicKey, signature)
  );
}

/** The prefix keeps the signature from being valid for another use of the key. */
function signedBytes(caPem: string): Buffer {
  return Buffer.from(`tendril endorsement\n${caPem}`);
}
