/**
 * The certificate authority of an orchestrator. Every orchestrator has its own authority for its
 * children, so a cluster without a link to the root can still admit nodes and renew their
 * certificates.
 *
 * The clock may be wrong at signing time (ADR 0013), so every certificate is valid from 1970, and
 * the authority's own certificate does not expire.
 *
 * The X.509 library is loaded on first use, because an orchestrator that restarts with valid
 * certificates signs nothing for weeks, and a worker never signs anything.
 */

import {
  createHash,
  createPrivateKey,
  createPublicKey,
  webcrypto,
  X509Certificate,
} from 'node:crypto';
import { isIP } from 'node:net';
import { assert } from '../../core/base/assert.ts';
import { isName, isReplicaId } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { ChildKind, PresentedKey } from '../../core/model/messages/membership.ts';
import {
  childUri,
  NO_EXPIRY,
  ORCHESTRATOR_URI,
  type ReplicaName,
  replicaUri,
} from '../../formats/identity-name.ts';
import { makeKey, readRequestedKey } from './certificate-request.ts';
import type { ChildIdentity } from './dial.ts';
import { certificateFingerprint, makeSerialNumber, VALID_FROM_MS } from './fingerprint.ts';
import { describeKey } from './key-ring.ts';
import { isServerName } from './server-names.ts';

const DAY_MS = 86_400_000;
export const CERTIFICATE_LIFETIME_MS = 90 * DAY_MS;

/** The attribute `description` (RFC 4519, section 2.5). */
const DESCRIPTION = '2.5.4.13';
const P256 = { name: 'ECDSA', namedCurve: 'P-256' };
const SIGNING = { name: 'ECDSA', hash: 'SHA-256' };

/** The stored parts of an authority, as PEM. */
export interface AuthorityDocuments {
  readonly caPem: string;
  readonly caKeyPem: string;
}

/** The certificate and key of a TLS server. */
export type ServerIdentity = ChildIdentity;

export interface ChildCertificateInput {
  readonly csrPem: string;
  readonly succession?: string | undefined;
  readonly name: string;
  readonly kind: ChildKind;
  readonly nowMs: number;
  /** Default: 90 days. */
  readonly lifetimeMs?: number;
}

export interface ReplicaCertificateInput extends ReplicaName {
  readonly csrPem: string;
  readonly succession?: string | undefined;
  /** The host names and addresses of the replica. */
  readonly serverNames: readonly string[];
  readonly nowMs: number;
  /** Default: 90 days. */
  readonly lifetimeMs?: number;
}

/**
 * Deliberately not a valid child name (core/base/ids.ts), so that a broker that identifies clients
 * by common name cannot mistake the orchestrator for a child.
 */
const ORCHESTRATOR_SUBJECT = 'tendril.orchestrator';

async function loadX509() {
  await import('reflect-metadata');
  const x509 = await import('@peculiar/x509');
  x509.cryptoProvider.set(webcrypto);
  return x509;
}
type X509 = Awaited<ReturnType<typeof loadX509>>;

function importSigningKey(keyPem: string): Promise<webcrypto.CryptoKey> {
  const pkcs8 = createPrivateKey(keyPem).export({ type: 'pkcs8', format: 'der' });
  return webcrypto.subtle.importKey('pkcs8', pkcs8, P256, false, ['sign']);
}

function publicKeyOf(x509: X509, keyPem: string) {
  return new x509.PublicKey(createPublicKey(keyPem).export({ type: 'spki', format: 'der' }));
}

export async function makeAuthority(nowMs: number, name?: string): Promise<AuthorityDocuments> {
  const caKeyPem = await makeKey();
  return { caPem: await signAuthority(caKeyPem, caKeyPem, nowMs, name), caKeyPem };
}

/**
 * Returns a CA certificate: self-signed if the keys are the same, else a cross-certificate. `name`
 * replaces both its subject and its issuer.
 */
export async function signAuthority(
  caKeyPem: string,
  issuerKeyPem: string,
  nowMs: number,
  name?: string,
): Promise<string> {
  const x509 = await loadX509();
  const [publicKey, issuerKey] = [publicKeyOf(x509, caKeyPem), publicKeyOf(x509, issuerKeyPem)];
  // Each authority has a unique name. A verifier that knows two authorities of one name could try
  // the wrong key.
  const nameOf = ({ rawData }: typeof publicKey) =>
    `CN=tendril-ca-${createHash('sha256').update(new Uint8Array(rawData)).digest('hex').slice(0, 16)}`;
  const certificate = await x509.X509CertificateGenerator.create({
    subject: name ?? nameOf(publicKey),
    issuer: name ?? nameOf(issuerKey),
    serialNumber: makeSerialNumber(nowMs),
    notBefore: new Date(VALID_FROM_MS),
    notAfter: new Date(NO_EXPIRY),
    signingAlgorithm: SIGNING,
    publicKey,
    signingKey: await importSigningKey(issuerKeyPem),
    extensions: [
      // The path length is unlimited, because each rotation adds a CA below this one.
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign,
        true,
      ),
      await x509.AuthorityKeyIdentifierExtension.create(issuerKey),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
  });
  return pemOf(certificate.toString('pem'));
}

export class Authority {
  readonly caPem: string;
  /** Tokens contain this fingerprint, to identify the authority. */
  readonly caFingerprint: string;
  readonly #caKeyPem: string;

  /** Throws `data_dir_corrupt` if the documents are not a certificate and its key. */
  constructor(documents: AuthorityDocuments) {
    this.caPem = documents.caPem;
    this.#caKeyPem = documents.caKeyPem;
    try {
      this.caFingerprint = certificateFingerprint(documents.caPem);
      const matches = new X509Certificate(documents.caPem).checkPrivateKey(
        createPrivateKey(documents.caKeyPem),
      );
      assert(matches, 'the key belongs to the certificate');
    } catch (error) {
      throw new CodedError(
        'data_dir_corrupt',
        'the certificate authority and its key do not match',
        [],
        error,
      );
    }
  }

  /**
   * Returns the fingerprint of the key in a certificate request. First checks the signature of the
   * request, which proves that the sender has the key. Throws `invalid_request`.
   */
  async readRequest(csrPem: string, succession?: string): Promise<PresentedKey> {
    return describeKey(readRequestedKey(csrPem), succession);
  }

  /**
   * Signs the certificate of a child. It is valid for clients only, so that a child cannot act as
   * an orchestrator.
   */
  async signChild(input: ChildCertificateInput): Promise<string> {
    assert(isName(input.name), 'a child has a name');
    const x509 = await loadX509();
    return this.#sign(x509, {
      subject: input.name,
      succession: input.succession,
      publicKey: requestedKeyOf(x509, input.csrPem),
      nowMs: input.nowMs,
      lifetimeMs: input.lifetimeMs ?? CERTIFICATE_LIFETIME_MS,
      usages: [x509.ExtendedKeyUsage.clientAuth],
      alternativeNames: [{ type: 'url', value: childUri(input.kind, input.name) }],
    });
  }

  /**
   * Signs the certificate of a replica, for its own port and for connections to other replicas. The
   * certificate also names the orchestrator, so children that trust this authority accept the
   * replica. Throws `invalid_request`.
   */
  async signReplica(input: ReplicaCertificateInput): Promise<string> {
    assert(isName(input.name) && isReplicaId(input.id), 'a replica has a name and an id');
    const { serverNames } = input;
    if (serverNames.length > limits.certificateNames || !serverNames.every(isServerName)) {
      const message = `expected at most ${limits.certificateNames} host names and addresses, all of them valid`;
      throw new CodedError('invalid_request', message, [{ field: 'serverNames', message }]);
    }
    const x509 = await loadX509();
    return this.#sign(x509, {
      subject: ORCHESTRATOR_SUBJECT,
      succession: input.succession,
      publicKey: requestedKeyOf(x509, input.csrPem),
      nowMs: input.nowMs,
      lifetimeMs: input.lifetimeMs ?? CERTIFICATE_LIFETIME_MS,
      usages: [x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth],
      alternativeNames: [
        { type: 'url', value: ORCHESTRATOR_URI },
        { type: 'url', value: replicaUri(input) },
        ...hostNames(serverNames),
      ],
    });
  }

  /**
   * Creates a key and a certificate for the orchestrator's own port. `names` are host names and
   * addresses.
   */
  async makeServerIdentity(
    names: readonly string[],
    nowMs: number,
    lifetimeMs = CERTIFICATE_LIFETIME_MS,
  ): Promise<ServerIdentity> {
    const x509 = await loadX509();
    const keyPem = await makeKey();
    const certificatePem = await this.#sign(x509, {
      subject: ORCHESTRATOR_SUBJECT,
      publicKey: publicKeyOf(x509, keyPem),
      nowMs,
      lifetimeMs,
      usages: [x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth],
      alternativeNames: [{ type: 'url', value: ORCHESTRATOR_URI }, ...hostNames(names)],
    });
    return { certificatePem, keyPem, caPem: this.caPem };
  }

  async #sign(
    x509: X509,
    leaf: {
      readonly subject: string;
      readonly succession?: string | undefined;
      readonly publicKey: InstanceType<X509['PublicKey']>;
      readonly nowMs: number;
      readonly lifetimeMs: number;
      readonly usages: string[];
      readonly alternativeNames: { type: 'url' | 'dns' | 'ip'; value: string }[];
    },
  ): Promise<string> {
    const ca = new x509.X509Certificate(this.caPem);
    const certificate = await x509.X509CertificateGenerator.create({
      subject: [
        { CN: [leaf.subject] },
        ...(leaf.succession ? [{ [DESCRIPTION]: [leaf.succession] }] : []),
      ],
      issuer: ca.subject,
      serialNumber: makeSerialNumber(leaf.nowMs),
      notBefore: new Date(VALID_FROM_MS),
      notAfter: new Date(Math.min(leaf.nowMs + leaf.lifetimeMs, Date.parse(NO_EXPIRY))),
      signingAlgorithm: SIGNING,
      publicKey: leaf.publicKey,
      signingKey: await importSigningKey(this.#caKeyPem),
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension(leaf.usages),
        new x509.SubjectAlternativeNameExtension(leaf.alternativeNames),
        await x509.AuthorityKeyIdentifierExtension.create(ca.publicKey),
        await x509.SubjectKeyIdentifierExtension.create(leaf.publicKey),
      ],
    });
    return pemOf(certificate.toString('pem'));
  }
}

function hostNames(names: readonly string[]): { type: 'dns' | 'ip'; value: string }[] {
  return names.map((name) => ({ type: isIP(name) ? 'ip' : 'dns', value: name }));
}

function requestedKeyOf(x509: X509, csrPem: string) {
  return new x509.PublicKey(readRequestedKey(csrPem).export({ type: 'spki', format: 'der' }));
}

function pemOf(text: string): string {
  return text.endsWith('\n') ? text : `${text}\n`;
}
