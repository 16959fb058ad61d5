/**
 * Starts a replica of an orchestrator from its subsystems (ADR 0002). Features add theirs
 * through `src/features/replica.ts`.
 */

import { randomBytes } from 'node:crypto';
import { reclaimPort } from '../../adapters/native/linux/reclaim-port.ts';
import { DiskReserve } from '../../adapters/shared/disk-reserve.ts';
import { serverNames } from '../../adapters/tls/server-names.ts';
import type { PositionsFile } from '../../adapters/user-positions/positions-file.ts';
import type { PortProtocol } from '../../core/model/spec/service.ts';
import type { OrchestratorInit } from '../../core/orchestrator/contract.ts';
import { ChildStreams } from '../../drivers/orchestrator/child-streams.ts';
import { REPLICA_FEATURES } from '../../features/replica.ts';
import type { Store } from '../../ports/store.ts';
import { PortClaims } from '../../services/connections/node/port-claims.ts';
import { PublishedServices } from '../../services/connections/node/published-services.ts';
import { Relay } from '../../services/connections/node/relay.ts';
import { MachineGate } from '../../services/enrolment/node/machine-gate.ts';
import type { PolicyFile } from '../../services/scheduling/node/policy-file.ts';
import { createDiscoveryResponder } from '../discovery/responder.ts';
import { quietLogger } from '../quiet-logger.ts';
import { createCertificateRenewal } from '../replica/certificate-renewal.ts';
import { recoverIfCopied } from '../replica/recover.ts';
import { ReplicaIdentity } from '../replica/replica-identity.ts';
import { ReplicaMaintenance } from '../replica/replica-maintenance.ts';
import { type Subsystem, startSubsystems } from '../subsystem.ts';
import { parseListen } from '../up/listen.ts';
import { orchestratorName, type Profile } from '../up/profile.ts';
import type { NodeComponents, NodeSettings } from '../up/run-node.ts';
import type { RunningAgent } from '../worker/agent.ts';
import { taskHomeOf } from '../worker/container-runtimes.ts';
import { LocalNode } from '../worker/local-node.ts';
import { AuditOutbox } from './audit-outbox.ts';
import { claimLead } from './claim-lead.ts';
import type { SoleNode } from './dial-child.ts';
import { AdminToken } from './first-start.ts';
import { OrchestratorApi } from './orchestrator-api.ts';
import { OrchestratorListener } from './orchestrator-listener.ts';
import { createReplica } from './orchestrator-replica.ts';
import { ParentConnection } from './parent-connection.ts';
import { RejectionLog } from './rejection-log.ts';
import { ReplicaFeatures } from './replica-feature.ts';

export interface RunningOrchestrator {
  readonly port: number;
  /**
   * Null on a replica that joined an existing group, whose users already have tokens from that
   * group.
   */
  readonly adminToken: string | null;
  readonly caPem: string;
  readonly firstFingerprint: string;
  readonly runtimes: RunningAgent['runtimes'];
  stop(): Promise<void>;
}

export async function startOrchestrator(
  { clock, loop, store, logger }: NodeComponents,
  settings: NodeSettings,
): Promise<RunningOrchestrator> {
  const { profile } = settings;
  const init = { ...settings, startedAtMs: clock.nowMs() };
  const reserve = new DiskReserve(clock, settings.directory);
  await reserve.open();
  const identity = await openIdentity(store, settings, init.startedAtMs);
  const common = { clock, loop, store, logger: quietLogger(logger, clock), identity, reserve };
  const positions = await createUserPositions(common, profile);
  const policyModule = await createPolicyModule(common, profile);
  await recoverIfCopied(settings.directory, profile, init.startedAtMs);
  const hooks = () => features.all;
  const replica = await createReplica(
    { ...common, hooks, policyModule, positions },
    { ...init, coreInit: coreInitOf(settings) },
  );
  const { core, driver, group, localDownlink } = replica;
  const soleNode: SoleNode = () => (core.isServing || group.hasQuorum ? null : localNode);
  const shared = {
    ...common,
    ...replica,
    policyModule,
    positions,
    soleNode,
    outbox: new AuditOutbox(
      { ...common, commit: (pending): Promise<void> => api.commitAction(pending) },
      settings.directory,
    ),
    claims: new PortClaims(common),
    rejections: new RejectionLog(clock, common.logger),
    streams: new ChildStreams({
      clock,
      newId: () => randomBytes(18).toString('base64url'),
      request: (child, stream) => driver.requestStream(child, stream),
    }),
  };
  replica.events.on('childConnected', (child) => shared.streams.repeat(child));
  const parent = new ParentConnection(
    { ...shared, hooks },
    { name: orchestratorName(profile), givenUrl: settings.givenUrls.parent, machine: profile },
  );
  const { uid } = profile;
  const wakeService = (name: string) => api.wakeService(name, null);
  const relay = new Relay({ ...shared, parent, wakeService });
  const features: ReplicaFeatures = new ReplicaFeatures(
    {
      ...shared,
      parent,
      relay,
      outputs: (id, query) => api.readOutput(id, query),
      requestAs: (user, request) => api.requestAs(user, request),
    },
    REPLICA_FEATURES,
    settings,
  );
  const ownPort = (): number => port.server.port;
  const localNode =
    localDownlink && new LocalNode({ ...shared, features, localDownlink, ownPort }, init);
  const published = new PublishedServices({ ...shared, localNode, ownPort }, profile);
  const api = new OrchestratorApi(
    { ...shared, features, parent, localNode, published, relay },
    init,
  );
  const machines = new MachineGate({
    ...shared,
    claimLead: () => claimLead(replica, profile.leadership),
    submit: (request) => driver.submit(request),
  });
  const port = new OrchestratorListener({ ...shared, api, localNode, machines, relay }, profile);
  const maintenance = new ReplicaMaintenance({ ...shared, parent, port }, uid, settings);
  const adminToken = new AdminToken(shared, profile);
  // Loaded only when needed, because most orchestrators serve no DNS queries.
  const dns =
    profile.dns &&
    (await import('../../services/self-organising/node/dns.ts')).createDns(
      { ...shared, api },
      profile.dns,
      profile,
    );
  const withOwnPort = createPortGuard({ clock, logger }, settings);
  const stop = await startSubsystems([
    port.connections, // they end last: the others still answer over them while they stop
    reserve,
    shared.outbox,
    parent,
    positions ?? {},
    policyModule ?? {},
    api,
    replica, // reads the log
    // The port opens after that, because no token and no child would be known before.
    withOwnPort(port, profile.listen, ['tcp']),
    createDiscoveryResponder({ ...shared, ownPort }, profile.listen),
    createCertificateRenewal({ ...shared, maintenance, port }),
    maintenance,
    machines,
    ...features.all,
    relay,
    dns && profile.dns ? withOwnPort(dns, profile.dns.listen, ['tcp', 'udp']) : {},
    published,
    adminToken,
    localNode ?? {},
    shared.streams, // stops before the subsystems that may be waiting for a stream
    { stop: () => group.handOver() }, // stays last, so that another replica leads before the rest stops
  ]);
  return {
    port: port.server.port,
    adminToken: adminToken.text,
    caPem: identity.caPem,
    firstFingerprint: identity.firstFingerprint,
    runtimes: localNode?.runtimes ?? [],
    stop,
  };
}

/** The guarded subsystems must start before the agent, which would restart a killed instance. */
function createPortGuard(
  components: Pick<NodeComponents, 'clock' | 'logger'>,
  { machine }: NodeSettings,
) {
  const nodeUids = [machine.uid, taskHomeOf(machine).uid];
  return (server: Subsystem, listen: string, protocols: readonly PortProtocol[]): Subsystem => {
    const { port } = parseListen(listen);
    return {
      start: () => reclaimPort(components, { nodeUids, port, protocols }, () => server.start?.()),
      stop: () => server.stop?.(),
    };
  };
}

function coreInitOf(settings: NodeSettings): Partial<OrchestratorInit> {
  const init: Partial<OrchestratorInit> = {};
  for (const feature of REPLICA_FEATURES) Object.assign(init, feature.coreInit?.(settings));
  return init;
}

/** Loads the file that the operator supplied, or returns null if there is none. */
async function createUserPositions(
  components: Pick<NodeComponents, 'clock' | 'logger'>,
  { userPositions }: Profile,
): Promise<PositionsFile | null> {
  if (userPositions === undefined) return null;
  const { PositionsFile } = await import('../../adapters/user-positions/positions-file.ts');
  return new PositionsFile(components, userPositions);
}

/** Loads the file that the operator supplied, or returns null if there is none. */
async function createPolicyModule(
  components: Pick<NodeComponents, 'clock' | 'logger'>,
  { policyModule }: Profile,
): Promise<PolicyFile | null> {
  if (policyModule === undefined) return null;
  const { PolicyFile } = await import('../../services/scheduling/node/policy-file.ts');
  return new PolicyFile(components, policyModule);
}

function openIdentity(
  store: Store,
  { profile, certificateLifetimeMs }: NodeSettings,
  nowMs: number,
): Promise<ReplicaIdentity> {
  return ReplicaIdentity.open(
    store,
    {
      id: profile.uid,
      name: profile.name,
      serverNames: serverNames(profile.advertise),
      lifetimeMs: certificateLifetimeMs,
    },
    nowMs,
  );
}
