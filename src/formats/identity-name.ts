/**
 * The identity in a certificate is a URI in its subject alternative names, as in SPIFFE:
 * `tendril://orchestrator`, `tendril://node/<name>` or `tendril://cluster/<name>`. It does not
 * change, unlike addresses at the edge.
 *
 * A replica has the identity of its orchestrator, for children and users. It also has
 * `tendril://replica/<name>/<id>`, by which replicas recognise each other.
 */
import type { X509Certificate } from 'node:crypto';
import { isName, isReplicaId } from '../core/base/ids.ts';
import { CHILD_KINDS, type ChildKind } from '../core/model/messages/membership.ts';

export const ORCHESTRATOR_URI = 'tendril://orchestrator';

export function childUri(kind: ChildKind, name: string): string {
  return `tendril://${kind}/${name}`;
}

/** The child that the certificate identifies; null if it identifies none or more than one. */
export function childOf(
  certificate: X509Certificate,
): { readonly kind: ChildKind; readonly name: string } | null {
  const [, kindText, name] =
    /^URI:tendril:\/\/([a-z]+)\/([^/]+)$/.exec(certificate.subjectAltName ?? '') ?? [];
  const kind = CHILD_KINDS.find((known) => known === kindText);
  return kind !== undefined && name !== undefined && isName(name) ? { kind, name } : null;
}

export function isOrchestrator(subjectAltName: string | undefined): boolean {
  return namesIn(subjectAltName).includes(`URI:${ORCHESTRATOR_URI}`);
}

/** The replica that a certificate identifies. */
export interface ReplicaName {
  /** The name of its node. */
  readonly name: string;
  readonly id: string;
}

export function replicaUri({ name, id }: ReplicaName): string {
  return `tendril://replica/${name}/${id}`;
}

/** The replica that the certificate identifies; null if it identifies none or more than one. */
export function replicaOf(subjectAltName: string | undefined): ReplicaName | null {
  if (!isOrchestrator(subjectAltName)) return null;
  const [uri = '', ...others] = namesIn(subjectAltName).filter((name) =>
    name.startsWith('URI:tendril://replica/'),
  );
  const [, name, id] = /^URI:tendril:\/\/replica\/([^/]+)\/([^/]+)$/.exec(uri) ?? [];
  const isGood =
    others.length === 0 &&
    name !== undefined &&
    id !== undefined &&
    isName(name) &&
    isReplicaId(id);
  return isGood ? { name, id } : null;
}

/** Means "no expiration date" (RFC 5280, section 4.1.2.5). */
export const NO_EXPIRY = '9999-12-31T23:59:59Z';

/**
 * The role that a replica's certificate proves, or null for any other certificate. Only a replica
 * with the CA key can obtain a certificate that never expires (ADR 0014).
 */
export function certifiedRoleOf(
  certificate: Pick<X509Certificate, 'subjectAltName' | 'validTo'> | null,
): 'voter' | 'learner' | null {
  if (certificate === null || replicaOf(certificate.subjectAltName) === null) return null;
  return Date.parse(certificate.validTo) === Date.parse(NO_EXPIRY) ? 'voter' : 'learner';
}

/**
 * Splits the subject alternative names into a list. Returns none if a value is quoted, as Node does
 * for unusual characters, because the separators then cannot be trusted (CVE-2021-44532).
 */
function namesIn(subjectAltName: string | undefined): readonly string[] {
  return subjectAltName === undefined || subjectAltName.includes('"')
    ? []
    : subjectAltName.split(', ');
}
