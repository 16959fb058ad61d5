/**
 * A user's token names the CA of the orchestrator that created it, but each cluster below has its
 * own CA. A cluster therefore signs its CA with the key of the certificate that its parent issued
 * to it. These endorsements, one per level, form a chain from the cluster's CA to the CA in the
 * token.
 */
import { sign, verify, X509Certificate } from 'node:crypto';
import type { Endorsement } from '../core/model/messages/join.ts';
import { fingerprintOfCa, isPinnedCa, lineageOf } from './pinned-ca.ts';
import { firstSafePem } from './public-keys.ts';

/**
 * Signs a cluster's CA certificate with the key of `member`, the identity that the cluster's parent
 * issued to it.
 */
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

/**
 * Whether `caPem` is the CA of exactly the cluster at `path` below the CA with this fingerprint.
 * With an empty path, it is that CA itself. So no cluster can pose as its parent or as a sibling.
 */
export function leadsToCa(
  { fingerprint, path }: { readonly fingerprint: string; readonly path: readonly string[] },
  caPem: string,
  endorsements: readonly Endorsement[],
  nowMs: number,
): boolean {
  const name = path.at(-1);
  if (name === undefined) return isPinnedCa(caPem, fingerprint);
  const [first, ...above] = endorsements;
  if (first === undefined || !isValid(first, name, caPem, nowMs)) return false;
  const parent = { caPem: first.parentCaPem, formerCas: first.formerParentCas };
  if (path.length === 1) return lineageOf(parent).includes(fingerprint);
  return leadsToCa({ fingerprint, path: path.slice(0, -1) }, parent.caPem, above, nowMs);
}

function isValid(endorsement: Endorsement, name: string, caPem: string, nowMs: number): boolean {
  try {
    const member = new X509Certificate(firstSafePem(endorsement.certificatePem));
    if (fingerprintOfCa(endorsement.parentCaPem) === null) return false;
    const signature = Buffer.from(endorsement.signature, 'base64');
    return (
      // A node's certificate comes from the same CA, but a node must not receive users' tokens.
      member.subjectAltName === `URI:tendril://cluster/${name}` &&
      nowMs <= Date.parse(member.validTo) &&
      member.verify(new X509Certificate(endorsement.parentCaPem).publicKey) &&
      verify('sha256', signedBytes(caPem), member.publicKey, signature)
    );
  } catch {
    return false; // the server has sent something that is no certificate
  }
}

/**
 * Returns the bytes that an endorsement signs. The prefix prevents the signature from being valid
 * in any other context that uses the same key.
 */
function signedBytes(caPem: string): Buffer {
  return Buffer.from(`tendril endorsement\n${caPem}`);
}
