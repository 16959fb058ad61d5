/**
 * The identity of an orchestrator's replica: one key and two certificates. One certificate is for
 * its port and the other replicas, the other for the node in its process. A voter also holds the
 * secrets of the orchestrator, sealed to its key, and signs its own certificates. A learner asks a
 * voter to sign them (ADR 0012).
 */

import { createHash, createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import * as z from 'zod/mini';
import { Authority, makeAuthority } from '../../adapters/tls/authority.ts';
import { makeCertificateRequest, makeKey } from '../../adapters/tls/certificate-request.ts';
import type { ChildIdentity } from '../../adapters/tls/dial.ts';
import {
  checkNotExpired,
  publicKeyFingerprint,
  validityOf,
} from '../../adapters/tls/fingerprint.ts';
import { openSealed, sealFor } from '../../adapters/tls/sealing.ts';
import { coversNames } from '../../adapters/tls/server-names.ts';
import { VoterCipher } from '../../adapters/tls/voter-cipher.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  type IssuedCertificates,
  type SealedSecrets,
  sealedSchema,
} from '../../core/model/messages/join.ts';
import { renewAtMs } from '../../core/model/messages/renewal.ts';
import type { Store } from '../../ports/store.ts';
import { readText, writeText } from '../documents.ts';
import {
  parentIdentitySchema,
  readParentIdentity,
  removeParentIdentity,
  writeParentIdentity,
} from '../membership.ts';

export const CA = 'ca.pem';
const KEY = 'replica-key.pem';
const CERTIFICATE = 'replica.pem';
const NODE_CERTIFICATE = 'node.pem';
const SECRETS = 'authority.sealed';

/**
 * On disk, `parent` is always null, because the parent identity is stored in separate files
 * (membership.ts).
 */
const secretsSchema = z.object({ caKeyPem: z.string(), parent: z.nullable(parentIdentitySchema) });
type Secrets = z.output<typeof secretsSchema>;

export interface ReplicaIdentityInit {
  readonly id: string;
  readonly name: string;
  /** Host names and addresses of the port. */
  readonly serverNames: readonly string[];
  readonly lifetimeMs: number | undefined;
}

export class ReplicaIdentity {
  readonly #store: Store;
  readonly #init: ReplicaIdentityInit;
  readonly #keyPem: string;
  readonly #caPem: string;
  #issued: IssuedCertificates | null;
  #authority: Authority | null;
  #caKeyPem: string | null = null;
  #cipher: VoterCipher | null = null;

  private constructor(
    store: Store,
    init: ReplicaIdentityInit,
    parts: {
      keyPem: string;
      caPem: string;
      issued: IssuedCertificates | null;
      caKeyPem: string | null;
    },
  ) {
    this.#store = store;
    this.#init = init;
    this.#keyPem = parts.keyPem;
    this.#caPem = parts.caPem;
    this.#issued = parts.issued;
    this.#caKeyPem = parts.caKeyPem;
    const { caPem, caKeyPem } = parts;
    this.#authority = caKeyPem === null ? null : new Authority({ caPem, caKeyPem });
  }

  /** Reads the identity from disk. Creates a CA at the first start of an orchestrator. */
  static async open(
    store: Store,
    init: ReplicaIdentityInit,
    nowMs: number,
  ): Promise<ReplicaIdentity> {
    const keyPem = await readReplicaKey(store);
    const [caPem, certificatePem, nodeCertificatePem] = await Promise.all(
      [CA, CERTIFICATE, NODE_CERTIFICATE].map((name) => readText(store, name)),
    );
    const issued =
      certificatePem && nodeCertificatePem ? { certificatePem, nodeCertificatePem } : null;
    const identity =
      caPem == null
        ? await ReplicaIdentity.#create(store, init, keyPem, nowMs)
        : new ReplicaIdentity(store, init, {
            keyPem,
            caPem,
            issued,
            caKeyPem: await readCaKey(store, keyPem),
          });
    if (identity.#issued === null && identity.#authority === null)
      throw new CodedError(
        'data_dir_corrupt',
        `${CERTIFICATE} is missing, and this replica has no CA key to issue a new one`,
      );
    if (identity.#authority !== null && !identity.#isFresh(nowMs)) await identity.renew(nowMs);
    return identity;
  }

  static async #create(
    store: Store,
    init: ReplicaIdentityInit,
    keyPem: string,
    nowMs: number,
  ): Promise<ReplicaIdentity> {
    const { caPem, caKeyPem } = await makeAuthority(nowMs);
    // Write the certificate last. If it is missing after a crash, the other files are known to be
    // unused.
    await writeSecrets(store, keyPem, caKeyPem);
    await writeText(store, CA, caPem);
    return new ReplicaIdentity(store, init, { keyPem, caPem, issued: null, caKeyPem });
  }

  get caPem(): string {
    return this.#caPem;
  }

  /**
   * The certificate authority. Null on a learner, and on a new voter until it has fetched the
   * secrets.
   */
  get authority(): Authority | null {
    return this.#authority;
  }

  /** Like `authority`, but throws `unavailable` if this replica does not have the CA key. */
  get signer(): Authority {
    if (this.#authority) return this.#authority;
    throw new CodedError('unavailable', 'this replica does not have the CA key; only voters do');
  }

  /** Seals the secrets of services. Null if this replica does not have the CA key. */
  get cipher(): VoterCipher | null {
    if (this.#caKeyPem === null) return null;
    this.#cipher ??= new VoterCipher(this.#caKeyPem);
    return this.#cipher;
  }

  /** The identity used for the TLS port and for connections to other replicas. */
  get replica(): ChildIdentity {
    return {
      caPem: this.#caPem,
      keyPem: this.#keyPem,
      certificatePem: this.#certificates.certificatePem,
    };
  }

  /** The identity of the node that runs in this process. */
  get node(): ChildIdentity {
    return {
      caPem: this.#caPem,
      keyPem: this.#keyPem,
      certificatePem: this.#certificates.nodeCertificatePem,
    };
  }

  get publicKeyFingerprint(): string {
    return publicKeyFingerprint(new X509Certificate(this.#certificates.certificatePem));
  }

  /**
   * The validity period of the node's certificate. It determines when both certificates are
   * renewed, because the replica's certificate may have no expiry.
   */
  get validity() {
    return validityOf(this.#certificates.nodeCertificatePem);
  }

  get request(): { readonly csrPem: string; readonly serverNames: readonly string[] } {
    return {
      csrPem: makeCertificateRequest(this.#keyPem, this.#init.name),
      serverNames: this.#init.serverNames,
    };
  }

  /**
   * Renews both certificates. If this replica does not have the CA key, it requests them from a
   * voter through `askVoter`.
   */
  async renew(
    nowMs: number,
    askVoter?: (request: ReplicaIdentity['request']) => Promise<IssuedCertificates>,
  ): Promise<void> {
    const { id, name, lifetimeMs } = this.#init;
    const { request } = this;
    // Never sign earlier than the previous certificate. Otherwise, a machine that boots with its
    // clock at 1970 and a new address would issue itself an expired one.
    const signedAtMs = Math.max(nowMs, this.#issued ? this.validity.issuedAtMs : 0);
    const own = { ...request, id, name, nowMs: signedAtMs, lifetimeMs, holdsAuthority: true };
    const issued = this.#authority
      ? await issueCertificates(this.#authority, own)
      : await (
          askVoter ?? (() => Promise.reject(new CodedError('unavailable', 'no voter is reachable')))
        )(request);
    checkNotExpired(issued.nodeCertificatePem, nowMs, this.#issued ? this.validity : undefined);
    await storeCertificates(this.#store, issued);
    this.#issued = issued;
  }

  /** Seals the CA key and the orchestrator's identity at its parent for a new voter. */
  async sealSecretsFor(publicKeyPem: string): Promise<SealedSecrets> {
    if (this.#caKeyPem === null)
      throw new CodedError('unavailable', 'this replica does not have the CA key; only voters do');
    const secrets: Secrets = {
      caKeyPem: this.#caKeyPem,
      parent: await readParentIdentity(this.#store),
    };
    return sealFor(publicKeyPem, JSON.stringify(secrets));
  }

  /**
   * Stores the secrets from another voter, which let this replica sign certificates and connect to
   * the parent.
   */
  async takeSecrets(sealed: SealedSecrets): Promise<void> {
    const { caKeyPem, parent } = readSecrets(openSealed(this.#keyPem, sealed));
    if (parent) await writeParentIdentity(this.#store, parent);
    this.#authority = new Authority({ caPem: this.#caPem, caKeyPem });
    this.#caKeyPem = caKeyPem;
    await writeSecrets(this.#store, this.#keyPem, caKeyPem);
  }

  /**
   * Deletes the orchestrator's secrets from a replica that is no longer a voter. Copies may still
   * exist: see docs/explanations/security.md.
   */
  async dropSecrets(): Promise<void> {
    this.#authority = null;
    this.#caKeyPem = null;
    await removeParentIdentity(this.#store);
    await this.#store.remove(SECRETS);
  }

  get #certificates(): IssuedCertificates {
    if (this.#issued) return this.#issued;
    throw new CodedError('data_dir_corrupt', `${CERTIFICATE} is missing`);
  }

  #isFresh(nowMs: number): boolean {
    if (this.#issued === null) return false;
    const { certificatePem } = this.#issued;
    const isPaired = new X509Certificate(certificatePem).checkPrivateKey(
      createPrivateKey(this.#keyPem),
    );
    const isDue = renewAtMs(this.validity, 0) <= nowMs;
    const expires = validityOf(certificatePem).notAfterMs < validityOf(this.#caPem).notAfterMs;
    return isPaired && !isDue && !expires && coversNames(certificatePem, this.#init.serverNames);
  }
}

/** Signs both certificates of a replica. */
export async function issueCertificates(
  authority: Authority,
  input: {
    readonly csrPem: string;
    readonly id: string;
    readonly name: string;
    readonly serverNames: readonly string[];
    readonly nowMs: number;
    readonly lifetimeMs: number | undefined;
    /**
     * Whether the replica holds the CA key. If so, its certificate never expires, so that clients
     * accept it whatever their clock says (ADR 0054). Expiry would not help, because the replica's
     * key also unlocks the CA key.
     */
    readonly holdsAuthority?: boolean;
  },
): Promise<IssuedCertificates> {
  const { csrPem, id, name, serverNames, nowMs } = input;
  const lifetime = input.lifetimeMs === undefined ? {} : { lifetimeMs: input.lifetimeMs };
  return {
    certificatePem: await authority.signReplica({
      csrPem,
      id,
      name,
      serverNames,
      nowMs,
      ...(input.holdsAuthority ? { lifetimeMs: Number.POSITIVE_INFINITY } : lifetime),
    }),
    nodeCertificatePem: await authority.signChild({
      csrPem,
      name,
      kind: 'node',
      nowMs,
      ...lifetime,
    }),
  };
}

/**
 * Derives a joining replica's id from its key. A new data directory has a new key, and therefore a
 * new id.
 */
export function replicaIdOf(keyPem: string): string {
  const key = createPublicKey(keyPem).export({ type: 'spki', format: 'der' });
  return createHash('sha256').update(key).digest('hex').slice(0, 16);
}

/** Reads the replica's private key, generating it on the first start. */
export async function readReplicaKey(store: Store): Promise<string> {
  const stored = await readText(store, KEY);
  if (stored !== null) return stored;
  const keyPem = await makeKey();
  await writeText(store, KEY, keyPem);
  return keyPem;
}

/** Stores an existing private key, for a replica that the others already know by that key. */
export function writeReplicaKey(store: Store, keyPem: string): Promise<void> {
  return writeText(store, KEY, keyPem);
}

async function storeCertificates(store: Store, issued: IssuedCertificates): Promise<void> {
  await writeText(store, NODE_CERTIFICATE, issued.nodeCertificatePem);
  await writeText(store, CERTIFICATE, issued.certificatePem);
}

/**
 * Stores the response to this replica's join request. The CA certificate is written last, because
 * it marks the replica as joined.
 */
export async function storeJoined(
  store: Store,
  issued: IssuedCertificates,
  caPem: string,
): Promise<void> {
  await storeCertificates(store, issued);
  await writeText(store, CA, caPem);
}

/** Returns null if this data directory does not contain the CA key. */
export async function readCaKey(store: Store, keyPem: string): Promise<string | null> {
  const text = await readText(store, SECRETS);
  if (text === null) return null;
  const sealed = sealedSchema.safeParse(parseJson(text));
  if (!sealed.success) throw new CodedError('data_dir_corrupt', SECRETS);
  return readSecrets(openSealed(keyPem, sealed.data)).caKeyPem;
}

function readSecrets(text: string): Secrets {
  const secrets = secretsSchema.safeParse(parseJson(text));
  if (secrets.success) return secrets.data;
  throw new CodedError('data_dir_corrupt', SECRETS);
}

function writeSecrets(store: Store, keyPem: string, caKeyPem: string): Promise<void> {
  const secrets: Secrets = { caKeyPem, parent: null };
  return writeText(store, SECRETS, JSON.stringify(sealFor(keyPem, JSON.stringify(secrets))));
}
