/**
 * One replica of an orchestrator: the core, which decides; the group, whose log makes decisions
 * durable; the links with children; and the driver, which connects them. An orchestrator with one
 * replica is the ordinary case (ADR 0011).
 */

import { randomBytes } from 'node:crypto';
import { EventFile } from '../../adapters/file-store/event-file.ts';
import { MemoryDownlink } from '../../adapters/memory/uplink.ts';
import { EmbeddedBroker } from '../../adapters/mqtt/embedded-broker.ts';
import { ExternalDownlink } from '../../adapters/mqtt/external-downlink.ts';
import type { UplinkCounters } from '../../adapters/mqtt/payload.ts';
import { hasHardwareClock } from '../../adapters/os-meter/hardware-clock.ts';
import type { DiskReserve } from '../../adapters/shared/disk-reserve.ts';
import { ChildSealer } from '../../adapters/tls/child-sealer.ts';
import { dialOptions } from '../../adapters/tls/dial.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { type ChildPeer, matchesRecord } from '../../core/model/messages/membership.ts';
import type { EventView } from '../../core/model/views/views.ts';
import type { OrchestratorInit } from '../../core/orchestrator/contract.ts';
import { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { Replica } from '../../core/raft/membership.ts';
import { closeAll } from '../../drivers/close-all.ts';
import { CombinedDownlink } from '../../drivers/orchestrator/combined-downlink.ts';
import { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import { PackingDownlink } from '../../drivers/packing/packing-downlink.ts';
import { SealingDownlink } from '../../drivers/secrets/sealing-downlink.ts';
import { sha256 } from '../../drivers/sha256.ts';
import type { Clock } from '../../ports/clock.ts';
import type { Logger } from '../../ports/logger.ts';
import type { PolicyModule } from '../../ports/policy-module.ts';
import type { Store } from '../../ports/store.ts';
import type { UserPositions } from '../../ports/user-positions.ts';
import { systemRandom } from '../random.ts';
import { createGroup } from '../replica/create-group.ts';
import type { ReplicaIdentity } from '../replica/replica-identity.ts';
import type { ReplicatedGroup } from '../replica/replicated-group.ts';
import type { Subsystem } from '../subsystem.ts';
import { parseListen, portUrl } from '../up/listen.ts';
import { orchestratorName, type Profile } from '../up/profile.ts';
import type { NodeSettings } from '../up/run-node.ts';
import { ReplicaEvents } from './replica-events.ts';
import type { ReplicaHooks } from './replica-feature.ts';

export interface OrchestratorReplicaComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Store;
  readonly reserve: DiskReserve;
  readonly identity: ReplicaIdentity;
  /** The positions of users. Null if the operator supplied no file. */
  readonly positions: UserPositions | null;
  readonly policyModule: PolicyModule | null;
  /**
   * Returns the features' hooks. This is a function because the features are created after the
   * replica, and it is not called until the replica starts.
   */
  readonly hooks: () => readonly ReplicaHooks[];
}

export interface OrchestratorReplicaInit {
  readonly profile: Profile;
  readonly givenUrls: NodeSettings['givenUrls'];
  readonly directory: string;
  readonly software: string;
  readonly protocol: number;
  /** What the features need in the core. */
  readonly coreInit: Partial<OrchestratorInit>;
  readonly onFailure: (error: Error) => void;
}

export interface OrchestratorReplica extends Subsystem {
  readonly events: ReplicaEvents;
  readonly core: Orchestrator;
  readonly group: ReplicatedGroup;
  readonly driver: OrchestratorDriver;
  /** Null if the children are linked through an external broker. */
  readonly broker: EmbeddedBroker | null;
  readonly uplinkCounters: UplinkCounters;
  /** The link with the node in this process. Null if this process runs no work. */
  readonly localDownlink: MemoryDownlink | null;
}

export async function createReplica(
  components: OrchestratorReplicaComponents,
  init: OrchestratorReplicaInit,
): Promise<OrchestratorReplica> {
  const { clock, hooks, logger, policyModule } = components;
  const { profile, onFailure } = init;
  const events = new ReplicaEvents();
  const eventFile = new EventFile(init.directory, () => core.eventsAfter(0));
  const core: Orchestrator = createCore(components, init, await eventFile.read());
  components.identity.follow(core.state);
  const prepareVoter = (replica: Replica) => prepareVoterInFeatures(hooks(), replica);
  const group = await createGroup({ ...components, core, events, prepareVoter }, init);
  const broker = profile.broker === undefined ? createBroker(core, logger) : null;
  const downlink = broker ?? createExternalDownlink(components, profile);
  const localDownlink = profile.works
    ? new MemoryDownlink({ clock, schedule: (callback) => void setImmediate(callback) })
    : null;
  const packing = new PackingDownlink(downlink);
  const sealer = new ChildSealer();
  const driver = new OrchestratorDriver(
    {
      clock,
      logger,
      policyModule,
      log: group.log,
      group: group.log,
      onFailure,
      downlink: new SealingDownlink({
        downlink: localDownlink ? new CombinedDownlink([localDownlink, packing]) : packing,
        logger,
        cipher: () => components.identity.cipher,
        createSeal: (child, publicKey) => {
          const record = core.state.children.get(child)?.record;
          // During a rotation, the record may have the key before or after the announced one.
          return sealer.createSeal(publicKey, broker ? null : record?.publicKeyFingerprint);
        },
      }),
      effectHandlers: () => hooks().flatMap(({ effects }) => effects ?? []),
      parent: null, // parent-connection.ts adds it
      onStreamRequest: (id) => events.emit('streamRequested', id),
      onLeadershipChanged: () => events.emit('groupChanged'),
      onChildConnected: (child) => events.emit('childConnected', child),
      onSendingToChild: (child, message) => {
        for (const feature of hooks()) feature.sendingToChild?.(child, message);
      },
      onVouched: (member, isAlive) => events.emit('vouched', member, isAlive),
      onStateChanged: () => events.emit('stateChanged'),
    },
    core,
  );
  driver.watch({ changed: () => undefined, happened: (event) => eventFile.add(event) });
  events.on('peersChanged', () => {
    if (profile.leadership === 'on-demand') driver.peersConnected(group.connected);
    events.emit('groupChanged');
  });
  events.on('peerReported', (replica, report) => driver.peerReported(replica, report));
  events.on('groupChanged', () => group.desiredChanged());
  events.on('stateChanged', () => group.desiredChanged());
  return {
    events,
    core,
    group,
    driver,
    broker,
    localDownlink,
    uplinkCounters: downlink.counters,
    start: () => driver.start(),
    stop: () => closeAll([() => group.close(), () => driver.close(), () => eventFile.flush()]),
  };
}

async function prepareVoterInFeatures(
  hooks: readonly ReplicaHooks[],
  replica: Replica,
): Promise<boolean> {
  for (const feature of hooks) if ((await feature.prepareVoter?.(replica)) === false) return false;
  return true;
}

function createCore(
  { identity: { publicKeyFingerprint }, positions }: OrchestratorReplicaComponents,
  { coreInit, profile, protocol, software }: OrchestratorReplicaInit,
  events: readonly EventView[],
): Orchestrator {
  const { uid: id, name } = profile;
  const url = portUrl(profile, parseListen(profile.listen).port);
  return new Orchestrator({
    ...coreInit,
    name: orchestratorName(profile),
    epoch: randomBytes(12).toString('hex'),
    software,
    ownNode: profile.works ? name : undefined,
    protocol,
    random: systemRandom,
    labels: profile.labels,
    policy: profile.policy,
    hasHardwareClock: hasHardwareClock(Date.now()),
    hasPolicyModule: profile.policyModule !== undefined,
    entriesPerSnapshot: limits.logEntriesPerSnapshot,
    hash: sha256,
    leading: profile.leadership ?? 'standing',
    positionOf: (network) => positions?.positionOf(network) ?? null,
    replica: { id, name, url, publicKeyFingerprint },
    events,
  });
}

function createBroker(core: Orchestrator, logger: Logger): EmbeddedBroker {
  const keepsName = (peer: ChildPeer): boolean => {
    const record = core.state.children.get(peer.name)?.record;
    return record === undefined || matchesRecord(record, peer);
  };
  return new EmbeddedBroker({
    warn: (message, details) => logger.warn(details, message),
    keepsName,
  });
}

function createExternalDownlink(
  { clock, logger, identity }: OrchestratorReplicaComponents,
  { name, broker = '' }: Profile,
): ExternalDownlink {
  return new ExternalDownlink(
    { clock, random: systemRandom, warn: (message, details) => logger.warn(details, message) },
    { url: broker, name, tls: () => dialOptions(identity.replica) },
  );
}
