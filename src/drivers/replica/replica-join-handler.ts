/**
 * Answers requests of other replicas of the same orchestrator. Only the leader can admit a replica,
 * because it commits a record:
 *
 *   schema -> clocks -> token -> certificate request -> admission (dry) -> sign -> commit
 *
 * Any voter renews certificates and passes on the secrets, also without a leader. The sender must
 * show a certificate of a member that this replica knows.
 */
import type { Result } from '../../core/base/result.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  type IssuedCertificates,
  type ReplicaJoinResponse,
  replicaJoinRequestSchema,
  replicaMoveRequestSchema,
  replicaRenewRequestSchema,
} from '../../core/model/messages/join.ts';
import {
  type ChildRecord,
  isKeyOf,
  type PresentedKey,
  type TokenRecord,
} from '../../core/model/messages/membership.ts';
import { canShareLog } from '../../core/model/protocol-version.ts';
import type { ClientRequest, RequestRefusal } from '../../core/model/requests.ts';
import type { ReplicaPeer, ReplicaRecord } from '../../core/model/views/replicas.ts';
import {
  type AdmissionRequest,
  admitReplica,
  checkToken,
} from '../../core/orchestrator/children/admission.ts';
import type { Membership } from '../../core/raft/membership.ts';
import type { Clock } from '../../ports/clock.ts';
import {
  checkClocks,
  checkRenewedKey,
  parseBody,
  readCredentials,
  unwrap,
} from '../orchestrator/join-request.ts';

export interface ReplicaJoinHandlerComponents<Sealed> {
  readonly clock: Clock;
  /** Returns the hex-encoded SHA-256 hash of a secret. */
  readonly hashSecret: (secret: string) => string;
  readonly records: {
    token(request: Pick<AdmissionRequest, 'tokenId' | 'name'>): TokenRecord | undefined;
    child(name: string): ChildRecord | undefined;
    replicas(): Iterable<ReplicaRecord>;
    /** Whether the replica has yet to confirm its key after a rotation. */
    isPending(replica: ReplicaRecord): boolean;
    /** Whether the log has the new CA key for this replica. */
    hasKeyInLog(replica: ReplicaRecord): boolean;
    submit(request: ClientRequest): Promise<Result<unknown, RequestRefusal>>;
  };
  readonly group: () => Membership;
  /**
   * The operations that need the CA key. Each throws `unavailable` on a replica that does not have
   * it.
   */
  readonly signer: {
    readRequest(csrPem: string, succession?: string): Promise<PresentedKey>;
    issue(request: {
      readonly csrPem: string;
      readonly succession?: string | undefined;
      readonly id: string;
      readonly name: string;
      readonly serverNames: readonly string[];
      readonly nowMs: number;
    }): Promise<IssuedCertificates>;
    sealSecretsFor(publicKeyPem: string): Promise<Sealed>;
  };
}

export interface ReplicaJoinHandlerInit {
  readonly orchestratorName: string;
  readonly leadership: 'standing' | 'on-demand';
  readonly protocol: number;
  readonly broker?: string;
  readonly log?: string;
}

export class ReplicaJoinHandler<Sealed> {
  readonly #components: ReplicaJoinHandlerComponents<Sealed>;
  readonly #init: ReplicaJoinHandlerInit;

  constructor(components: ReplicaJoinHandlerComponents<Sealed>, init: ReplicaJoinHandlerInit) {
    this.#components = components;
    this.#init = init;
  }

  /**
   * Validates a join request and admits the replica. Throws a CodedError with the reason for a
   * refusal.
   */
  async join(body: unknown): Promise<ReplicaJoinResponse> {
    const { records, signer, clock, hashSecret } = this.#components;
    const request = parseBody(replicaJoinRequestSchema, body);
    const { id, name, url, role, works, csrPem, serverNames } = request;
    const nowMs = clock.nowMs();
    checkClocks(name, request.nowMs, nowMs);
    const { secretHash, tokenId } = readCredentials(request.token, hashSecret);
    const token = records.token({ name, tokenId });
    unwrap(checkToken(token, secretHash, nowMs));
    if (!canShareLog(request.protocol, this.#init.protocol))
      throw new CodedError(
        'upgrade_needed',
        `${name} or ${this.#init.orchestratorName} still has data format 4, so they cannot share a log`,
      );
    const { publicKeyFingerprint } = await signer.readRequest(csrPem);
    const replicaRequest = {
      id,
      name,
      url,
      role,
      works,
      publicKeyFingerprint,
      tokenId,
      secretHash,
    };
    const replica = [...records.replicas()].find((one) => one.id === id || one.name === name);
    unwrap(
      admitReplica({ ...replicaRequest, nowMs }, { token, replica, child: records.child(name) }),
      name,
    );
    // Sign before committing, because signing fails for names that a certificate cannot contain,
    // and no record may remain in that case.
    const issued = await signer.issue({ csrPem, id, name, serverNames, nowMs });
    const registered = await records.submit({
      type: 'registerReplica',
      ...replicaRequest,
      refusesEndedKey: true,
    });
    if (!registered.ok)
      throw new CodedError(registered.error.code, registered.error.what, registered.error.details);
    const others = this.#components.group().filter((one) => one.id !== id);
    return { ...issued, ...this.#init, group: [...others, { id, name, url, role: 'learner' }] };
  }

  /**
   * Issues new certificates to a replica. Throws `not_a_member`, `unavailable` or
   * `invalid_request`.
   */
  async renew(peer: ReplicaPeer, body: unknown): Promise<IssuedCertificates> {
    const { signer, clock } = this.#components;
    const { csrPem, serverNames, succession } = parseBody(replicaRenewRequestSchema, body);
    const key = await signer.readRequest(csrPem, succession);
    const { record } = this.#member(peer);
    checkRenewedKey(record, key);
    // Such a voter signs its own certificates, so the sender only has a copy of its old key.
    if (record.role === 'voter' && this.#components.records.hasKeyInLog(record))
      throw new CodedError('forbidden', `${peer.name} has the CA key`);
    return signer.issue({
      csrPem,
      succession,
      id: peer.id,
      name: peer.name,
      serverNames,
      nowMs: clock.nowMs(),
    });
  }

  /**
   * Seals the secrets to the key of the sender. Throws `not_a_member`, `forbidden`, `unavailable`.
   */
  async secrets(peer: ReplicaPeer): Promise<Sealed> {
    // Seal first, so that a voter without the secrets fails before it can refuse the sender. A
    // former voter must delete its copy only when it is refused by a voter that does hold them
    // (ReplicaMaintenance).
    const sealed = await this.#components.signer.sealSecretsFor(peer.publicKeyPem);
    const { record, role } = this.#member(peer);
    if (role !== 'voter' && record.role !== 'voter')
      throw new CodedError('forbidden', `${peer.name} is a ${role}; only voters have the CA key`);
    // A backup has a voter's old key, which must not open the new CA key.
    if (this.#components.records.isPending(record))
      throw new CodedError('unavailable', `${peer.name} has not confirmed its new key yet`);
    return sealed;
  }

  /**
   * Stores what the replica announces about itself. Throws `not_a_member`, or the log's refusal.
   */
  async move(peer: ReplicaPeer, body: unknown): Promise<void> {
    const announcement = parseBody(replicaMoveRequestSchema, body);
    this.#member(peer);
    const request = { type: 'moveReplica', id: peer.id, ...announcement } as const;
    const moved = await this.#components.records.submit(request);
    if (!moved.ok) throw new CodedError(moved.error.code, moved.error.what, moved.error.details);
  }

  /** Throws `not_a_member` unless the peer is a known replica of this orchestrator. */
  checkMember(peer: ReplicaPeer): void {
    this.#member(peer);
  }

  #member(peer: ReplicaPeer) {
    const member = this.#components.group().find(({ id }) => id === peer.id);
    const record = [...this.#components.records.replicas()].find(({ id }) => id === peer.id);
    if (!member || !record || !isKeyOf(record, peer))
      throw new CodedError('not_a_member', peer.name);
    return { ...member, record };
  }
}
