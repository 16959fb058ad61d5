/** The services behind the API routes with which children and replicas join. */

import { peerOf } from '../../adapters/tls/secure-server.ts';
import { hashSecret } from '../../adapters/tls/token-secret.ts';
import type { JoinService, ReplicaGroup } from '../../api/context.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { PendingAction } from '../../core/model/views/audit.ts';
import { findToken } from '../../core/orchestrator/children/admission.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { replicaNamed } from '../../core/orchestrator/state/apply-replicas.ts';
import {
  type CertificateSigner,
  JoinHandler,
  type JoinHandlerInit,
} from '../../drivers/orchestrator/join-handler.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { ReplicaJoinHandler } from '../../drivers/replica/replica-join-handler.ts';
import type { Clock } from '../../ports/clock.ts';
import { authorityOf, isPending } from '../../services/authority/core/state.ts';
import { sharedLog } from '../replica/log.ts';
import { issueCertificates, type ReplicaIdentity } from '../replica/replica-identity.ts';
import { replicaPeerWithKey } from '../replica/replica-maintenance.ts';
import type { ReplicatedGroup } from '../replica/replicated-group.ts';
import { orchestratorName, type Profile } from '../up/profile.ts';
import { nameIn, type RejectionLog } from './rejection-log.ts';

export interface JoinServicesComponents {
  readonly clock: Clock;
  readonly identity: ReplicaIdentity;
  readonly core: Pick<Orchestrator, 'state'>;
  readonly driver: Pick<OrchestratorDriver, 'submit'>;
  readonly group: ReplicatedGroup;
  readonly rejections: RejectionLog;
}

export interface JoinServicesInit {
  readonly profile: Profile;
  readonly protocol: number;
  readonly certificateLifetimeMs: number | undefined;
}

export function createChildJoinService(
  { clock, identity, core, driver, rejections }: JoinServicesComponents,
  { profile, certificateLifetimeMs }: JoinServicesInit,
): JoinService {
  const handler = new JoinHandler(
    {
      clock,
      hashSecret,
      signer: createSigner(identity, certificateLifetimeMs),
      registry: {
        token: (request) => findToken(core.state, request),
        child: (child) => core.state.children.get(child)?.record,
        register: ({ nowMs: _, ...request }) =>
          driver.submit({ type: 'registerChild', ...request, refusesEndedKey: true }),
      },
    },
    joinHandlerInit(profile),
  );
  return {
    get caPem() {
      return identity.caPem;
    },
    get formerCas() {
      return identity.replica.formerCas;
    },
    peerOf,
    join: (body) => rejections.watch(handler.join(body), nameIn(body)),
    async renew(peer, body) {
      // With this certificate, a copy of a replica's old key could confirm a key of its own.
      if (replicaNamed(core.state, peer.name))
        throw new CodedError('forbidden', 'a replica renews at /v1/replicas/renew');
      const renewed = await rejections.watch(handler.renew(peer, body), peer.name);
      return { ...renewed, formerCas: identity.replica.formerCas };
    },
  };
}

/** The description of this orchestrator in the response to a join. */
export function joinHandlerInit(profile: Profile): JoinHandlerInit {
  return { orchestratorName: orchestratorName(profile), ...brokerOf(profile) };
}

export function createSigner(
  identity: ReplicaIdentity,
  lifetimeMs: number | undefined,
): CertificateSigner {
  const lifetime = lifetimeMs === undefined ? {} : { lifetimeMs };
  return {
    get caPem() {
      return identity.caPem;
    },
    readRequest: async (...request) => identity.signer.readRequest(...request),
    signChild: async (request) => identity.signer.signChild({ ...request, ...lifetime }),
  };
}

export function createReplicaJoinService(
  { clock, identity, core, driver, group, rejections }: JoinServicesComponents,
  { profile, protocol, certificateLifetimeMs: lifetimeMs }: JoinServicesInit,
): ReplicaGroup {
  const handler = new ReplicaJoinHandler(
    {
      clock,
      hashSecret,
      records: {
        token: (request) => findToken(core.state, request),
        child: (child) => core.state.children.get(child)?.record,
        isPending: (replica) => isPending(core.state, replica),
        hasKeyInLog: ({ id }) => authorityOf(core.state).sealedKeys?.[id] !== undefined,
        replicas: () => core.state.replicas.values(),
        submit: (request) => driver.submit(request),
      },
      group: () => group.membership,
      signer: {
        readRequest: async (...request) => identity.signer.readRequest(...request),
        issue: async (request) => issueCertificates(identity.signer, { ...request, lifetimeMs }),
        sealSecretsFor: (publicKeyPem) => identity.sealSecretsFor(publicKeyPem),
      },
    },
    {
      orchestratorName: orchestratorName(profile),
      leadership: profile.leadership ?? 'standing',
      protocol,
      ...brokerOf(profile),
      ...sharedLog(profile),
    },
  );
  return {
    view: () => group.view(),
    peerOf: replicaPeerWithKey,
    checkMember: (peer) => handler.checkMember(peer),
    join: (body) => rejections.watch(handler.join(body), nameIn(body)),
    renew: (peer, body) => rejections.watch(handler.renew(peer, body), peer.name),
    secrets: (peer) => handler.secrets(peer),
    move: (peer, body) => handler.move(peer, body),
    async shareParentIdentity(offer) {
      const outcome = await driver.submit({ type: 'shareParentIdentity', ...offer });
      if (!outcome.ok) throw new CodedError(outcome.error.code, outcome.error.what);
    },
    record: (pending) => submitPending(driver, pending),
  };
}

/** Adds a record from the outbox of a replica to the audit trail. Rejects with a CodedError. */
export async function submitPending(
  driver: Pick<OrchestratorDriver, 'submit'>,
  { sender, ...action }: PendingAction,
): Promise<void> {
  const outcome = await driver.submit({ type: 'recordAction', ...action }, undefined, sender);
  if (!outcome.ok) throw new CodedError(outcome.error.code, outcome.error.what);
}

function brokerOf({ broker }: Profile): { readonly broker?: string } {
  return broker === undefined ? {} : { broker };
}
