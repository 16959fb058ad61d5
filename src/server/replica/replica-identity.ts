/**
 * The identity of an orchestrator's replica: one key and two certificates. One certificate is for
 * its port and the other replicas, the other for the node in its process. A voter also holds the
 * secrets of the orchestrator, sealed to its key, and signs its own certificates. A learner asks a
 * voter to sign them (ADR 0011).
 */

import { createHash, createPrivateKey, createPublicKey, X509Certificate } from 'node:crypto';
import * as z from 'zod/mini';
import { Authority, makeAuthority, signAuthority } from '../../adapters/tls/authority.ts';
import { issuerGenerationOf } from '../../adapters/tls/ca-history.ts';
import { makeCertificateRequest, makeKey } from '../../adapters/tls/certificate-request.ts';
import type { ChildIdentity } from '../../adapters/tls/dial.ts';
import {
  certificateFingerprint,
  checkNotExpired,
  publicKeyFingerprint,
  validityOf,
} from '../../adapters/tls/fingerprint.ts';
import { addKey, keysOf, presentedKeyOf, successionOf } from '../../adapters/tls/key-ring.ts';
import { openSealed, sealFor } from '../../adapters/tls/sealing.ts';
import { coversNames } from '../../adapters/tls/server-names.ts';
import { VoterCipher } from '../../adapters/tls/voter-cipher.ts';
import { SerialQueue } from '../../async/serial-queue.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  type CaHistory,
  formerCasSchema,
  type IssuedCertificates,
  type SealedSecrets,
  sealedSchema,
} from '../../core/model/messages/join.ts';
import { isKeyOf } from '../../core/model/messages/membership.ts';
import { renewAtMs } from '../../core/model/messages/renewal.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { certifiedRoleOf, NO_EXPIRY, replicaOf } from '../../formats/identity-name.ts';
import type { Store } from '../../ports/store.ts';
import { authorityOf, generationOf } from '../../services/authority/core/state.ts';
import { readTogether, writeText, writeTogether } from '../documents.ts';
import {
  parentIdentitySchema,
  readParentIdentity,
  removeParentIdentity,
  writeParentIdentity,
} from '../membership.ts';

export const CA = 'ca.pem';
const FORMER_CAS = 'former-cas.json';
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

/** Requests certificates from a voter, for a replica that does not have the CA key. */
type AskVoter = (request: CertificateRequest) => Promise<IssuedCertificates>;

export interface CertificateRequest {
  readonly csrPem: string;
  readonly serverNames: readonly string[];
  readonly succession: string | undefined;
}

export class ReplicaIdentity {
  readonly #store: Store;
  readonly #init: ReplicaIdentityInit;
  readonly #changes = new SerialQueue();
  #keyPem: string;
  #history: CaHistory;
  #issued: IssuedCertificates | null;
  /** The role in `#issued`. Cached, because it is read after every change of the state. */
  #certified: ReturnType<typeof certifiedRoleOf> = null;
  #authority: Authority | null = null;
  /** The CA key of each generation, newest first. It may be ahead of `#history`. */
  #caKeys: readonly string[] = [];
  #cipher: VoterCipher | null = null;
  #state: OrchestratorState | null = null;

  private constructor(
    store: Store,
    init: ReplicaIdentityInit,
    parts: {
      keyPem: string;
      history: CaHistory;
      issued: IssuedCertificates | null;
      caKeyPem: string | null;
    },
  ) {
    this.#store = store;
    this.#init = init;
    this.#keyPem = parts.keyPem;
    this.#history = parts.history;
    this.#issued = parts.issued;
    this.#useCaKeys(parts.caKeyPem);
  }

  /** Reads the identity from disk. Creates a CA at the first start of an orchestrator. */
  static async open(
    store: Store,
    init: ReplicaIdentityInit,
    nowMs: number,
  ): Promise<ReplicaIdentity> {
    const keyPem = await readReplicaKey(store);
    const history = await readCaHistory(store);
    const { [CERTIFICATE]: certificatePem, [NODE_CERTIFICATE]: nodeCertificatePem } =
      await readTogether(store, [CERTIFICATE, NODE_CERTIFICATE]);
    const issued =
      certificatePem && nodeCertificatePem ? { certificatePem, nodeCertificatePem } : null;
    const identity =
      history === null
        ? await ReplicaIdentity.#create(store, init, keyPem, nowMs)
        : new ReplicaIdentity(store, init, {
            keyPem,
            history,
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
    await writeText(store, SECRETS, sealCaKey(keyPem, caKeyPem));
    await writeText(store, CA, caPem);
    return new ReplicaIdentity(store, init, { keyPem, history: { caPem }, issued: null, caKeyPem });
  }

  /** Gives access to the rotations and the keys of other replicas in the replicated state. */
  follow(state: OrchestratorState): void {
    this.#state = state;
  }

  get caPem(): string {
    return this.#history.caPem;
  }

  /** The fingerprint of the first CA, which identifies the orchestrator across rotations. */
  get firstFingerprint(): string {
    return certificateFingerprint((this.#history.formerCas?.[0] ?? this.#history).caPem);
  }

  /** The fingerprints of the current CA, and of the former ones that were not distrusted. */
  get trustedFingerprints(): string[] {
    const all = [...(this.#history.formerCas ?? []), this.#history];
    const distrusted = this.#state ? authorityOf(this.#state).distrusted : 0;
    return all.slice(distrusted).map(({ caPem }) => certificateFingerprint(caPem));
  }

  /** Whether the log has a rotation that this replica has yet to carry out with `rotate`. */
  get isBehind(): boolean {
    return this.#latest !== this.#history;
  }

  get #latest(): CaHistory {
    const history = this.#state && authorityOf(this.#state).history;
    return history && generationOf(history) > generationOf(this.#history) ? history : this.#history;
  }

  /**
   * The certificate authority. Null on a learner, and on a new voter until it has fetched the
   * secrets.
   */
  get authority(): Authority | null {
    return this.#authority;
  }

  /** Like `authority`, but throws `unavailable` unless it is the latest CA. */
  get signer(): Authority {
    if (this.isBehind) throw new CodedError('unavailable', 'this replica is switching to a new CA');
    if (this.#authority) return this.#authority;
    throw new CodedError('unavailable', 'this replica does not have the CA key; only voters do');
  }

  /** Seals the secrets of services. Null if this replica does not have the latest CA key. */
  get cipher(): VoterCipher | null {
    if (!this.#obtainLatestCaKey()) return null;
    this.#cipher ??= new VoterCipher(this.#caKeys.join(''));
    return this.#cipher;
  }

  /** Takes the key from the log on demand, because the very next entry may be sealed with it. */
  #obtainLatestCaKey(): boolean {
    if (this.#caKeys.length >= generationOf(this.#latest)) return true;
    const { id } = this.#init;
    if (this.#state?.replicas.get(id)?.role !== 'voter') return false;
    const sealed = authorityOf(this.#state).sealedKeys?.[id];
    if (sealed) this.#useCaKeys(openSealed(this.#keyPem, sealed));
    return this.#caKeys.length >= generationOf(this.#latest);
  }

  #useCaKeys(ringPem: string | null): void {
    this.#caKeys = ringPem === null ? [] : keysOf(ringPem);
    this.#cipher = null;
    this.#authority = this.#authorityFor(this.#history);
  }

  #authorityFor(history: CaHistory): Authority | null {
    const caKeyPem = this.#caKeys.at(-generationOf(history));
    return caKeyPem === undefined ? null : new Authority({ caPem: history.caPem, caKeyPem });
  }

  /** The identity used for the TLS port and for connections to other replicas. */
  get replica(): ChildIdentity {
    return {
      ...this.#history,
      keyPem: this.#keyPem,
      certificatePem: this.#certificates.certificatePem,
      isKnownReplica: (certificate) =>
        isKeyOf(this.#recordOf(certificate), presentedKeyOf(certificate)),
      isImpostor: (certificate) => {
        const record = this.#recordOf(certificate);
        if (!record?.rotation || isKeyOf(record, presentedKeyOf(certificate))) return false;
        return issuerGenerationOf(certificate, this.#history) === record.rotation.generation;
      },
    };
  }

  #recordOf({ subjectAltName }: X509Certificate) {
    return this.#state?.replicas.get(replicaOf(subjectAltName)?.id ?? '');
  }

  /** The identity of the node that runs in this process. */
  get node(): ChildIdentity {
    return {
      caPem: this.caPem,
      keyPem: this.#keyPem,
      certificatePem: this.#certificates.nodeCertificatePem,
    };
  }

  get hasVoterCertificate(): boolean {
    this.#certified ??= certifiedRoleOf(new X509Certificate(this.#certificates.certificatePem));
    return this.#certified === 'voter';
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

  /** Renews both certificates. */
  renew(nowMs: number, askVoter?: AskVoter): Promise<void> {
    return this.#changes.run(() => this.#certify(this.#keyPem, this.#history, nowMs, askVoter));
  }

  /** Switches to the latest CA in the log, with a new key. The log must know the present key. */
  rotate(nowMs: number, askVoter: AskVoter): Promise<void> {
    return this.#changes.run(async () => {
      const keyPem = await addKey(this.#keyPem);
      this.#obtainLatestCaKey();
      await this.#certify(keyPem, this.#latest, nowMs, askVoter);
    });
  }

  async #certify(keyPem: string, history: CaHistory, nowMs: number, askVoter?: AskVoter) {
    const { id, name, lifetimeMs, serverNames } = this.#init;
    const csrPem = makeCertificateRequest(keyPem, name);
    const request = { csrPem, serverNames, succession: successionOf(keyPem) };
    // Never sign earlier than the previous certificate. Otherwise, a machine that boots with its
    // clock at 1970 and a new address would issue itself an expired one.
    const signedAtMs = Math.max(nowMs, this.#issued ? this.validity.issuedAtMs : 0);
    const own = { ...request, id, name, nowMs: signedAtMs, lifetimeMs, holdsAuthority: true };
    const authority = this.#authorityFor(history);
    const issued = await (authority ? issueCertificates(authority, own) : askVoter?.(request));
    const issuer =
      issued && issuerGenerationOf(new X509Certificate(issued.certificatePem), history);
    if (!issued || issuer !== generationOf(history))
      throw new CodedError('unavailable', 'no voter with the same CA is reachable');
    checkNotExpired(issued.nodeCertificatePem, nowMs, this.#issued ? this.validity : undefined);
    await writeTogether(this.#store, {
      [KEY]: keyPem,
      ...(authority && { [SECRETS]: sealCaKey(keyPem, this.#caKeys.join('')) }),
      ...documentsOf({ ...issued, ...history }),
    });
    [this.#keyPem, this.#history, this.#issued] = [keyPem, history, issued];
    this.#certified = null;
    this.#authority = authority;
  }

  /** Creates the next CA for a log entry. `caKeyPem` also has the former keys. */
  async createNextAuthority(nowMs: number): Promise<{ history: CaHistory; caKeyPem: string }> {
    if (this.isBehind || this.#caKeys.length !== generationOf(this.#history))
      throw new CodedError('unavailable', 'the leader has not caught up with the last rotation');
    const [ringPem, { caPem, formerCas = [] }] = [this.#caKeys.join(''), this.#history];
    // Only a CA from data format 2 expires. Its path length is 0, so its successors keep its name,
    // because self-issued certificates do not count (RFC 5280, section 4.2.1.9).
    const firstPem = formerCas[0]?.caPem ?? caPem;
    const isImported = validityOf(firstPem).notAfterMs < Date.parse(NO_EXPIRY);
    const name = isImported ? new X509Certificate(firstPem).subject : undefined;
    const next = await makeAuthority(nowMs, name);
    const crossPem = await signAuthority(next.caKeyPem, ringPem, nowMs, name);
    const history = { caPem: next.caPem, formerCas: [...formerCas, { caPem, crossPem }] };
    return { history, caKeyPem: next.caKeyPem + ringPem };
  }

  /** Seals the CA key and the orchestrator's identity at its parent for a new voter. */
  async sealSecretsFor(publicKeyPem: string): Promise<SealedSecrets> {
    if (!this.#obtainLatestCaKey())
      throw new CodedError('unavailable', 'this replica does not have the CA key; only voters do');
    const secrets: Secrets = {
      caKeyPem: this.#caKeys.join(''),
      parent: await readParentIdentity(this.#store),
    };
    return sealFor(publicKeyPem, JSON.stringify(secrets));
  }

  /**
   * Stores the secrets from another voter, which let this replica sign certificates and connect to
   * the parent.
   */
  takeSecrets(sealed: SealedSecrets): Promise<void> {
    return this.#changes.run(async () => {
      const { caKeyPem, parent } = readSecrets(openSealed(this.#keyPem, sealed));
      if (keysOf(caKeyPem).length < generationOf(this.#latest))
        throw new CodedError('unavailable', 'the other voter has missed a rotation');
      if (parent) await writeParentIdentity(this.#store, parent);
      this.#useCaKeys(caKeyPem);
      await writeTogether(this.#store, { [SECRETS]: sealCaKey(this.#keyPem, caKeyPem) });
    });
  }

  /**
   * Deletes the orchestrator's secrets from a replica that is no longer a voter. Copies may still
   * exist: see docs/explanations/security.md.
   */
  dropSecrets(): Promise<void> {
    return this.#changes.run(async () => {
      this.#useCaKeys(null);
      await removeParentIdentity(this.#store);
      await this.#store.remove(SECRETS);
    });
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
    const hasNames = coversNames(certificatePem, this.#init.serverNames);
    return isPaired && !isDue && this.hasVoterCertificate && hasNames;
  }
}

/** Signs both certificates of a replica. */
export async function issueCertificates(
  authority: Authority,
  input: {
    readonly csrPem: string;
    readonly succession?: string | undefined;
    readonly id: string;
    readonly name: string;
    readonly serverNames: readonly string[];
    readonly nowMs: number;
    readonly lifetimeMs: number | undefined;
    /**
     * Whether the replica holds the CA key. If so, its certificate never expires, so that clients
     * accept it whatever their clock says (ADR 0013). Expiry would not help, because the replica's
     * key also unlocks the CA key. Such a certificate proves that the replica may lead (ADR 0014).
     */
    readonly holdsAuthority?: boolean;
  },
): Promise<IssuedCertificates> {
  const { csrPem, id, name, serverNames, succession, nowMs } = input;
  const lifetime = input.lifetimeMs === undefined ? {} : { lifetimeMs: input.lifetimeMs };
  return {
    certificatePem: await authority.signReplica({
      csrPem,
      succession,
      id,
      name,
      serverNames,
      nowMs,
      ...(input.holdsAuthority ? { lifetimeMs: Number.POSITIVE_INFINITY } : lifetime),
    }),
    nodeCertificatePem: await authority.signChild({
      csrPem,
      succession,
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
  const { [KEY]: stored } = await readTogether(store, [KEY]);
  if (stored !== undefined) return stored;
  const keyPem = await makeKey();
  await writeText(store, KEY, keyPem);
  return keyPem;
}

/** Stores an existing private key, for a replica that the others already know by that key. */
export function writeReplicaKey(store: Store, keyPem: string): Promise<void> {
  return writeText(store, KEY, keyPem);
}

function documentsOf(own: IssuedCertificates & CaHistory): Record<string, string> {
  return {
    [NODE_CERTIFICATE]: own.nodeCertificatePem,
    [CERTIFICATE]: own.certificatePem,
    ...(own.formerCas && { [FORMER_CAS]: JSON.stringify(own.formerCas) }),
    [CA]: own.caPem,
  };
}

/** Stores the response to this replica's join request. */
export function storeJoined(store: Store, joined: IssuedCertificates & CaHistory): Promise<void> {
  return writeTogether(store, documentsOf(joined));
}

/** Returns null if this data directory does not belong to an orchestrator yet. */
export async function readCaHistory(store: Store): Promise<CaHistory | null> {
  const { [CA]: caPem, [FORMER_CAS]: former } = await readTogether(store, [CA, FORMER_CAS]);
  if (caPem === undefined) return null;
  if (former === undefined) return { caPem };
  const formerCas = formerCasSchema.safeParse(parseJson(former)).data;
  if (!formerCas) throw new CodedError('data_dir_corrupt', FORMER_CAS);
  return { caPem, formerCas };
}

/** Whether this data directory belongs to a learner, or to a voter that awaits its secrets. */
export async function isWithoutCaKey(store: Store): Promise<boolean> {
  const { [CA]: caPem, [SECRETS]: secrets } = await readTogether(store, [CA, SECRETS]);
  return caPem !== undefined && secrets === undefined;
}

/** Returns the CA key followed by the former ones, or null if this data directory has none. */
export async function readCaKey(store: Store, keyPem: string): Promise<string | null> {
  const { [SECRETS]: text } = await readTogether(store, [SECRETS]);
  if (text === undefined) return null;
  const sealed = sealedSchema.safeParse(parseJson(text));
  if (!sealed.success) throw new CodedError('data_dir_corrupt', SECRETS);
  return readSecrets(openSealed(keyPem, sealed.data)).caKeyPem;
}

function readSecrets(text: string): Secrets {
  const secrets = secretsSchema.safeParse(parseJson(text));
  if (secrets.success) return secrets.data;
  throw new CodedError('data_dir_corrupt', SECRETS);
}

function sealCaKey(keyPem: string, caKeyPem: string): string {
  const secrets: Secrets = { caKeyPem, parent: null };
  return JSON.stringify(sealFor(keyPem, JSON.stringify(secrets)));
}
