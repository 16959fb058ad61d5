/** The services behind the API routes with which children and replicas join. */
import { peerOf } from '../../adapters/tls/secure-server.ts';
import { hashSecret } from '../../adapters/tls/token-secret.ts';
import type { JoinService, ReplicaGroup } from '../../api/context.ts';
import { findToken } from '../../core/orchestrator/children/admission.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import {
  type CertificateSigner,
  JoinHandler,
  type JoinHandlerInit,
} from '../../drivers/orchestrator/join-handler.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { ReplicaJoinHandler } from '../../drivers/replica/replica-join-handler.ts';
import type { Clock } from '../../ports/clock.ts';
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
          driver.submit({ type: 'registerChild', ...request }),
      },
    },
    joinHandlerInit(profile),
  );
  return {
    caPem: identity.caPem,
    peerOf,
    join: (body) => rejections.watch(handler.join(body), nameIn(body)),
    renew: (peer, body) => rejections.watch(handler.renew(peer, body), peer.name),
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
    caPem: identity.caPem,
    readRequest: async (csrPem) => identity.signer.readRequest(csrPem),
    signChild: async (request) => identity.signer.signChild({ ...request, ...lifetime }),
  };
}

export function createReplicaJoinService(
  { clock, identity, core, driver, group, rejections }: JoinServicesComponents,
  { profile, certificateLifetimeMs: lifetimeMs }: JoinServicesInit,
): ReplicaGroup {
  const handler = new ReplicaJoinHandler(
    {
      clock,
      hashSecret,
      records: {
        token: (request) => findToken(core.state, request),
        child: (child) => core.state.children.get(child)?.record,
        replicas: () => core.state.replicas.values(),
        submit: (request) => driver.submit(request),
      },
      group: () => group.membership,
      signer: {
        readRequest: async (csrPem) => identity.signer.readRequest(csrPem),
        issue: async (request) => issueCertificates(identity.signer, { ...request, lifetimeMs }),
        sealSecretsFor: (publicKeyPem) => identity.sealSecretsFor(publicKeyPem),
      },
    },
    {
      caPem: identity.caPem,
      orchestratorName: orchestratorName(profile),
      leadership: profile.leadership ?? 'standing',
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
  };
}

function brokerOf({ broker }: Profile): { readonly broker?: string } {
  return broker === undefined ? {} : { broker };
}
