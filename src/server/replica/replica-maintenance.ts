/**
 * Performs a replica's duties to its group other than the log: a voter fetches the orchestrator's
 * secrets from another voter, a learner deletes them, and every replica reports its address and
 * follows rotations. The duties are checked after each change and retried until they are done.
 */

import { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import * as z from 'zod/mini';
import { call } from '../../adapters/tls/call.ts';
import { presentedKeyOf } from '../../adapters/tls/key-ring.ts';
import { replicaPeerOf } from '../../adapters/tls/secure-server.ts';
import type { MachineLoop, ProbeHandle } from '../../async/machine-loop.ts';
import { must } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import {
  type IdentityOffer,
  type IssuedCertificates,
  issuedCertificatesSchema,
  sealedSchema,
} from '../../core/model/messages/join.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { ReplicaPeer } from '../../core/model/views/replicas.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { managedClusterOf } from '../../core/orchestrator/state/queries.ts';
import type { LeaderAddress } from '../../core/raft/membership.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { peerCertificateOf } from '../../io/peer-certificate.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import { CONFIRM_KEY_PATH } from '../../services/authority/core/message-fields.ts';
import {
  advancesKey,
  authorityOf,
  generationOf,
  isPending,
} from '../../services/authority/core/state.ts';
import type { OrchestratorListener } from '../orchestrator/orchestrator-listener.ts';
import type { ParentConnection } from '../orchestrator/parent-connection.ts';
import type { ReplicaEvents } from '../orchestrator/replica-events.ts';
import type { Subsystem } from '../subsystem.ts';
import { isLoopbackUrl } from '../up/listen.ts';
import type { CertificateRequest, ReplicaIdentity } from './replica-identity.ts';
import type { ReplicatedGroup } from './replicated-group.ts';

const RETRY_MS = 1_000;
const ADDRESS_CHECK_MS = 10_000;

export interface ReplicaMaintenanceComponents {
  readonly loop: MachineLoop;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly identity: ReplicaIdentity;
  readonly core: Pick<Orchestrator, 'state'>;
  readonly driver: Pick<OrchestratorDriver, 'submit'>;
  readonly group: ReplicatedGroup;
  readonly events: ReplicaEvents;
  readonly parent: ParentConnection;
  readonly port: Pick<OrchestratorListener, 'server' | 'url' | 'followsOwnAddress'>;
}

interface ProgramVersion {
  readonly software: string;
  readonly protocol: number;
}

export class ReplicaMaintenance implements Subsystem {
  readonly #components: ReplicaMaintenanceComponents;
  readonly #id: string;
  readonly #version: ProgramVersion;
  #isBusy = false;
  #isStopped = false;
  #cancelTimer: () => void = () => undefined;
  #addressProbe: ProbeHandle | undefined;
  #loggedProblem = '';
  #cutOffs: number | undefined;
  /** Whether the open connections to the peers were made with a voter's certificate. */
  #isShownAsVoter: boolean;

  /** `id` is this replica's id. */
  constructor(
    components: ReplicaMaintenanceComponents,
    id: string,
    { protocol, software }: ProgramVersion,
  ) {
    this.#components = components;
    this.#id = id;
    this.#isShownAsVoter = components.identity.hasVoterCertificate;
    this.#version = { protocol, software };
  }

  start(): void {
    const { events, loop, port } = this.#components;
    events.on('groupChanged', () => this.#check());
    events.on('stateChanged', () => {
      this.#closeDistrusted();
      this.#check();
    });
    this.#check();
    if (port.followsOwnAddress)
      this.#addressProbe = loop.add({
        subject: "this replica's address",
        everyMs: ADDRESS_CHECK_MS,
        run: () => this.#check(),
      });
  }

  stop(): void {
    this.#isStopped = true;
    this.#addressProbe?.remove();
    this.#cancelTimer();
  }

  /** Requests new certificates from a voter. A learner cannot sign its own. */
  requestCertificates(request: CertificateRequest): Promise<IssuedCertificates> {
    return this.#askVoters('/v1/replicas/renew', request, issuedCertificatesSchema);
  }

  #check(): void {
    if (this.#isBusy || this.#isStopped || !this.#isDue()) return;
    this.#cancelTimer();
    this.#isBusy = true;
    this.#fulfil()
      .then(
        () => {
          this.#loggedProblem = '';
        },
        (error: unknown) => this.#logOnce(error instanceof Error ? error.message : String(error)),
      )
      .finally(() => {
        this.#isBusy = false;
        if (!this.#isStopped && this.#isDue())
          this.#cancelTimer = this.#components.clock.startTimer(RETRY_MS, () => this.#check());
      });
  }

  #logOnce(problem: string): void {
    if (problem !== this.#loggedProblem)
      this.#components.logger.warn({ problem }, 'replica maintenance is delayed');
    this.#loggedProblem = problem;
  }

  #isDue(): boolean {
    return (
      this.#lacksSecrets() ||
      this.#hasNeedlessSecrets() ||
      this.#presentsWrongRole() ||
      this.#isAnnouncementDue() ||
      this.#isKeyUnconfirmed() ||
      this.#needsNewKey() ||
      this.#identityToShare() !== null
    );
  }

  /** A voter that has joined the parent again is the only one with the cluster's new key. */
  #identityToShare(): IdentityOffer | null {
    const { group, parent } = this.#components;
    return group.isVoter && group.otherVoters.length > 0 ? parent.offerIdentity() : null;
  }

  #isKeyUnconfirmed(): boolean {
    const { core, identity } = this.#components;
    const record = core.state.replicas.get(this.#id);
    const generation = generationOf(identity.replica);
    if (!record || (record.rotation?.generation ?? 1) >= generation) return false;
    return advancesKey(record, identity, generation);
  }

  /** A join that was retried across a rotation leaves the old key with a new certificate. */
  #needsNewKey(): boolean {
    const { core, identity } = this.#components;
    const record = core.state.replicas.get(this.#id);
    return identity.isBehind || (!!record && isPending(core.state, record));
  }

  /** After a compromise, a replaced key also loses the connections that it has already opened. */
  #closeDistrusted(): void {
    const { core, port } = this.#components;
    const { cutOffs } = authorityOf(core.state);
    if (cutOffs !== this.#cutOffs) port.server.closeUnknown();
    this.#cutOffs = cutOffs;
  }

  /** A learner needs the secrets before its promotion, for a voter's certificate (ADR 0014). */
  #needsSecrets(): boolean {
    const { core, group } = this.#components;
    return group.isVoter || core.state.replicas.get(this.#id)?.role === 'voter';
  }

  #lacksSecrets(): boolean {
    const { identity, parent } = this.#components;
    return this.#needsSecrets() && (identity.cipher === null || parent.lacksIdentity);
  }

  #hasNeedlessSecrets(): boolean {
    const { identity, group } = this.#components;
    return identity.authority !== null && group.log.status !== null && !this.#needsSecrets();
  }

  /** Whether any of the details that this replica announces are missing from the log. */
  #isAnnouncementDue(): boolean {
    const record = this.#components.core.state.replicas.get(this.#id);
    const url = record && this.#urlToAnnounce();
    if (!record || !url) return false;
    if (record.holdsAuthority !== this.#holdsAuthority()) return true;
    const { protocol, software } = this.#version;
    return record.url !== url || record.software !== software || record.protocol !== protocol;
  }

  /** A machine that is waiting for DHCP has only loopback, and keeps its recorded address. */
  #urlToAnnounce(): string | null {
    const { core, port } = this.#components;
    const { url } = port;
    if (url === null || !port.followsOwnAddress || !isLoopbackUrl(url)) return url;
    const recorded = core.state.replicas.get(this.#id)?.url ?? url;
    return isLoopbackUrl(recorded) ? url : recorded;
  }

  /**
   * Whether this replica has the CA key. Undefined outside a formed cluster, because operators
   * choose the voters there.
   */
  #holdsAuthority(): boolean | undefined {
    const { core, identity } = this.#components;
    return managedClusterOf(core.state) ? identity.authority !== null : undefined;
  }

  async #fulfil(): Promise<void> {
    const { identity, parent, logger } = this.#components;
    if (this.#needsNewKey() && !this.#isKeyUnconfirmed()) await this.#rotate();
    if (this.#isKeyUnconfirmed()) await this.#confirmKey();
    if (this.#lacksSecrets()) {
      const secrets = await this.#askVoters('/v1/replicas/secrets', undefined, sealedSchema);
      await identity.takeSecrets(secrets);
      await parent.start();
      logger.info({}, 'this replica now has the CA key and can issue certificates');
    }
    if (this.#hasNeedlessSecrets() && (await this.#doesAnotherVoterHoldSecrets())) {
      await identity.dropSecrets();
      logger.info({}, 'this replica is no longer a voter and has discarded the CA key');
    }
    if (this.#presentsWrongRole()) await this.#exchangeCertificate();
    if (this.#isAnnouncementDue()) await this.#announce();
    const offer = this.#identityToShare();
    if (offer)
      await this.#tellLeader({ type: 'shareParentIdentity', ...offer }, (leader) =>
        this.#ask(leader, '/v1/replicas/parent-identity', offer),
      );
  }

  #presentsWrongRole(): boolean {
    const { authority, hasVoterCertificate } = this.#components.identity;
    const hasKey = authority !== null;
    return hasVoterCertificate !== hasKey || this.#isShownAsVoter !== hasKey;
  }

  async #exchangeCertificate(): Promise<void> {
    const { clock, events, identity, port } = this.#components;
    if (identity.hasVoterCertificate !== (identity.authority !== null))
      await identity.renew(clock.nowMs(), (request) => this.requestCertificates(request));
    port.server.replaceIdentity(identity.replica);
    this.#isShownAsVoter = identity.hasVoterCertificate;
    events.emit('certifiedRoleChanged');
  }

  async #rotate(): Promise<void> {
    const { clock, events, identity, logger, port } = this.#components;
    await identity.rotate(clock.nowMs(), (request) => this.requestCertificates(request));
    port.server.replaceIdentity(identity.replica);
    logger.info({ generation: generationOf(identity.replica) }, 'switched to the new CA');
    events.emit('keyRotated');
  }

  #confirmKey(): Promise<void> {
    const { core, group, identity } = this.#components;
    const { name } = must(core.state.replicas.get(this.#id), 'the own record');
    const key = presentedKeyOf(new X509Certificate(identity.node.certificatePem));
    const generation = generationOf(identity.replica);
    return this.#tellLeader({ type: 'confirmKey', name, key, generation }, (leader) =>
      call({
        url: group.dialUrl(leader),
        method: 'POST',
        path: CONFIRM_KEY_PATH,
        trust: identity.node,
      }),
    );
  }

  #announce(): Promise<void> {
    const announcement = {
      url: must(this.#urlToAnnounce(), 'an open port'),
      ...this.#version,
      holdsAuthority: this.#holdsAuthority(),
    };
    return this.#tellLeader({ type: 'moveReplica', id: this.#id, ...announcement }, (leader) =>
      this.#ask(leader, '/v1/replicas/move', announcement),
    );
  }

  async #tellLeader(request: ClientRequest, send: (leader: LeaderAddress) => Promise<unknown>) {
    const { group, driver } = this.#components;
    if (group.log.status?.role === 'leader') await driver.submit(request);
    else if (group.leader) await send(group.leader);
    else {
      group.log.wantLeadership(); // on demand: then the next attempt finds a leader
      throw new CodedError('no_quorum');
    }
  }

  /**
   * Checks that another voter holds the secrets, so that the last copy is never deleted. It works
   * by requesting them: a voter that has them refuses this replica, while one that lacks them
   * responds with `unavailable`.
   */
  async #doesAnotherVoterHoldSecrets(): Promise<boolean> {
    for (const voter of this.#components.group.otherVoters) {
      try {
        await this.#ask(voter, '/v1/replicas/secrets', undefined);
      } catch (error) {
        if (
          error instanceof CodedError &&
          (error.code === 'forbidden' || error.code === 'not_a_member')
        )
          return true;
      }
    }
    return false;
  }

  /** Sends the request to the other voters, and returns the first valid response. */
  async #askVoters<T extends z.core.$ZodType>(
    path: string,
    body: unknown,
    schema: T,
  ): Promise<z.output<T>> {
    let problem: unknown = new CodedError('unavailable', 'no other voter is reachable');
    for (const voter of this.#components.group.otherVoters) {
      try {
        return z.parse(schema, await this.#ask(voter, path, body));
      } catch (error) {
        problem = error;
      }
    }
    throw problem;
  }

  #ask(replica: LeaderAddress, path: string, body: unknown): Promise<unknown> {
    const { group, identity } = this.#components;
    const [url, trust] = [group.dialUrl(replica), identity.replica];
    return call({ url, method: 'POST', path, trust, body: body ?? {} });
  }
}

/**
 * The replica that the certificate of a connection belongs to, with its public key. Null without a
 * certificate.
 */
export function replicaPeerWithKey(
  socket: unknown,
): ReplicaPeer | { readonly refused: string } | null {
  const peer = replicaPeerOf(socket);
  if (peer === null || 'refused' in peer) return peer;
  const certificate = must(peerCertificateOf(socket as TLSSocket), "the peer's certificate");
  return {
    ...peer,
    publicKeyPem: certificate.publicKey.export({ type: 'spki', format: 'pem' }).toString(),
    ...presentedKeyOf(certificate),
  };
}
