/**
 * The query with which a member searches its LAN for the replicas of its orchestrator, and their
 * response (ADR 0008).
 *
 *  - discovery/signed-addresses: A response counts only if a voter of the member's authority has
 *    signed its address for this query. Another host can neither name itself nor replay a response.
 */

import { createHmac, randomBytes, sign, verify, X509Certificate } from 'node:crypto';
import * as z from 'zod/mini';
import { boundedString } from '../../core/base/length-checks.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { isServerAddress } from '../../core/base/urls.ts';
import { formerCasSchema } from '../../core/model/messages/join.ts';
import type { ReplicaId } from '../../core/raft/membership.ts';
import { certifiedRoleOf, replicaOf } from '../../formats/identity-name.ts';
import { fingerprintOfCa, lineageOf } from '../../formats/pinned-ca.ts';
import { parseDerCertificate } from '../../io/peer-certificate.ts';
import type { ChildIdentity } from './dial.ts';
import { publicKeyFingerprint } from './fingerprint.ts';

/** Separates these signatures from everything else that a replica's key signs. */
const CONTEXT = Buffer.from('tendril-discovery-1\n');
const NONCE_BYTES = 16;

const responseSchema = z.object({
  url: boundedString(limits.addressLength),
  certificate: z.string(),
  signature: z.string(),
  /** Sent to a member that has missed a rotation. */
  history: z.optional(z.object({ caPem: z.string(), formerCas: formerCasSchema })),
});

export interface FoundReplica {
  readonly id: ReplicaId;
  readonly url: string;
}

export class DiscoveryMessages {
  readonly #caPem: string;
  readonly #ca: X509Certificate;
  readonly #caKeyFingerprint: string;

  constructor(caPem: string) {
    this.#caPem = caPem;
    this.#ca = new X509Certificate(caPem);
    this.#caKeyFingerprint = publicKeyFingerprint(this.#ca);
  }

  /** The query names the authority by a keyed hash, so a foreign LAN cannot track the member. */
  createQuery(nonce: Buffer = randomBytes(NONCE_BYTES)): Buffer {
    const tag = createHmac('sha256', this.#caKeyFingerprint).update(nonce).digest();
    return Buffer.concat([CONTEXT, nonce, tag]);
  }

  /** Returns null if the datagram is not a query for this authority. */
  respond(query: Buffer, url: string, identity: ChildIdentity): Buffer | null {
    const { caPem, certificatePem, formerCas = [], keyPem } = identity;
    const nonce = query.subarray(CONTEXT.length, CONTEXT.length + NONCE_BYTES);
    if (!query.equals(this.createQuery(nonce))) return null;
    const known = formerCas.findIndex((former) => former.caPem === this.#caPem);
    const response: z.input<typeof responseSchema> = {
      url,
      certificate: new X509Certificate(certificatePem).raw.toString('base64'),
      signature: sign('sha256', signedBytes(query, url), keyPem).toString('base64'),
      history: known < 0 ? undefined : { caPem, formerCas: formerCas.slice(known) },
    };
    return Buffer.from(JSON.stringify(response));
  }

  /**
   * Returns null for an invalid response. Only a voter's certificate lasts as long as the
   * authority. A learner's may be stolen, and this member's clock may hide that it has expired.
   */
  readResponse(query: Buffer, datagram: Buffer): FoundReplica | null {
    try {
      const { history, url, ...proof } = responseSchema.parse(JSON.parse(datagram.toString()));
      const certificate = parseDerCertificate(Buffer.from(proof.certificate, 'base64'));
      const signature = Buffer.from(proof.signature, 'base64');
      const replica = replicaOf(certificate.subjectAltName);
      if (replica === null || !isServerAddress(url)) return null;
      // Anyone can respond, so reject a foreign history before checking all of its certificates.
      const firstPem = (history?.formerCas?.[0] ?? history)?.caPem;
      if (firstPem && fingerprintOfCa(firstPem) !== fingerprintOfCa(this.#caPem)) return null;
      if (history && lineageOf(history).length === 0) return null;
      const ca = history ? new X509Certificate(history.caPem) : this.#ca;
      const isAuthentic =
        certifiedRoleOf(certificate) === 'voter' &&
        certificate.verify(ca.publicKey) &&
        verify('sha256', signedBytes(query, url), certificate.publicKey, signature);
      return isAuthentic ? { id: replica.id, url } : null;
    } catch {
      return null;
    }
  }
}

function signedBytes(query: Buffer, url: string): Buffer {
  return Buffer.concat([query, Buffer.from(url)]);
}
