/** Certificate chains across the rotations of a CA (ADR 0014). */
import { X509Certificate } from 'node:crypto';
import type { CaHistory } from '../../core/model/messages/join.ts';

/** Appends the cross-certificates, so that a peer that trusts a former CA can verify the chain. */
export function chainOf(identity: CaHistory & { readonly certificatePem: string }): string {
  const crossPems = (identity.formerCas ?? []).map(({ crossPem }) => crossPem);
  return identity.certificatePem + crossPems.reverse().join('');
}

/** The generation of the CA that has signed the certificate, counted from 1, or 0 if none has. */
export function issuerGenerationOf(certificate: X509Certificate, history: CaHistory): number {
  const hasSigned = ({ caPem }: CaHistory) => {
    const ca = new X509Certificate(caPem);
    return certificate.issuer === ca.subject && certificate.verify(ca.publicKey);
  };
  return [...(history.formerCas ?? []), history].findIndex(hasSigned) + 1;
}

export function isFromFormerCa(certificate: X509Certificate, history: CaHistory): boolean {
  const count = history.formerCas?.length ?? 0;
  const generation = count > 0 ? issuerGenerationOf(certificate, history) : 0;
  return generation > 0 && generation <= count;
}
