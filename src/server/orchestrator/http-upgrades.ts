/**
 * Handles the connections that the TLS port accepts besides HTTP requests: uplinks of children,
 * streams that children dial back, and tunnels for service connections and forwarded requests. With
 * on-demand leadership, it also accepts streams from other replicas to children that are linked to
 * this one.
 */

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { createWebSocketStream, WebSocketServer } from 'ws';
import type { EmbeddedBroker } from '../../adapters/mqtt/embedded-broker.ts';
import { BypassGate, type ExpectBypass, setBypassSource } from '../../adapters/streams/bypass.ts';
import { REPLICA_STREAMS_PATH, STREAMS_PATH } from '../../adapters/streams/dial-back.ts';
import { join } from '../../adapters/streams/join.ts';
import { systemClock } from '../../adapters/system-clock/clock.ts';
import {
  clientAddressOf,
  mayBeForged,
  peerOf,
  refuseUpgrade,
  replicaPeerOf,
  type SecureServer,
} from '../../adapters/tls/secure-server.ts';
import { limits } from '../../core/base/limits/limits.ts';
import type { ErrorCode } from '../../core/model/errors.ts';
import { TUNNEL_PATH } from '../../core/model/messages/connections.ts';
import { LEADER_HEADER } from '../../core/model/messages/leadership.ts';
import {
  type ChildPeer,
  firstKeyOf,
  isMember,
  MACHINE_HEADER,
  matchesRecord,
} from '../../core/model/messages/membership.ts';
import type { LeadershipMode, ReplicaRecord } from '../../core/model/views/replicas.ts';
import type { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { ChildStreams } from '../../drivers/orchestrator/child-streams.ts';
import type { OrchestratorDriver } from '../../drivers/orchestrator/orchestrator-driver.ts';
import type { Relay } from '../../services/connections/node/relay.ts';
import type { MachineGate } from '../../services/enrolment/node/machine-gate.ts';
import { serveForwarded } from '../replica/leader-forwarding.ts';
import type { ReplicatedGroup } from '../replica/replicated-group.ts';
import type { LocalNode } from '../worker/local-node.ts';
import type { RejectionLog } from './rejection-log.ts';

/**
 * After a power cut or an outage at the child, nothing else would end a response that the child
 * had begun, such as a log. Idle tunnels are not probed, because a metered link would pay for that.
 */
const STREAM_KEEPALIVE_MS = 60_000;

export interface UpgradeComponents {
  readonly core: Pick<Orchestrator, 'state' | 'leads' | 'isServing' | 'viaOf'>;
  readonly driver: Pick<OrchestratorDriver, 'childRefused'>;
  readonly group: ReplicatedGroup;
  /** Null if children are linked through an external broker. */
  readonly broker: EmbeddedBroker | null;
  readonly streams: ChildStreams;
  readonly localNode: LocalNode | null;
  readonly rejections: RejectionLog;
  readonly relay: Relay;
  readonly machines: MachineGate;
}

export function serveUpgrades(
  server: SecureServer,
  components: UpgradeComponents,
  leadership: LeadershipMode,
): void {
  const { group, broker, streams, rejections } = components;
  const isOnDemand = leadership === 'on-demand';
  const bypassesOf = serveBypasses(server);
  const webSockets = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    maxPayload: limits.uplinkMessageBytes,
  });

  group.serve(server, (reason, subject) => rejections.add(reason, subject));
  serveForwarded(server, (id) => components.core.state.replicas.has(id));

  server.onUpgrade('/mqtt', (request, socket, head) => {
    const admit = () => admitChild(components, isOnDemand, request, socket, matchesRecord);
    const child = admit();
    if (child === null) return;
    if (!broker) return refuseUpgrade(socket, 'not_found');
    void components.machines.admit({
      child: child.name,
      header: request.headers[MACHINE_HEADER],
      address: clientAddressOf(request),
      // Checked again, because the child may have been revoked during a probe.
      accept: () =>
        socket.destroyed || !admit() ? null : broker.accept(request, socket, head, child),
      refuse: () => refuseUpgrade(socket, 'identity_in_use'),
    });
  });

  server.onUpgrade(STREAMS_PATH, (request, socket, head) => {
    const child = admitChild(components, isOnDemand, request, socket);
    if (child === null) return;
    const id = lastSegment(STREAMS_PATH, request);
    const purpose = streams.findPurpose(id, child.name);
    if (purpose === null) return refuseUpgrade(socket, 'not_found');
    if (purpose === 'request') request.socket.setKeepAlive(true, STREAM_KEEPALIVE_MS);
    webSockets.handleUpgrade(request, socket, head, (webSocket) =>
      streams.arrived(id, streamOver(webSocket, bypassesOf(child))),
    );
  });

  server.onUpgrade(TUNNEL_PATH, (request, socket, head) => {
    const replica = replicaOf(components, request);
    if (replica !== null) {
      webSockets.handleUpgrade(request, socket, head, (webSocket) =>
        components.relay.serveReplica(firstKeyOf(replica), streamOver(webSocket, bypassesOf(null))),
      );
      return;
    }
    const child = admitChild(components, isOnDemand, request, socket);
    if (child === null) return;
    webSockets.handleUpgrade(request, socket, head, (webSocket) =>
      components.relay.serveChild(child.name, streamOver(webSocket, bypassesOf(child))),
    );
  });

  if (!isOnDemand) return; // all children are linked with the leader
  server.onUpgrade(REPLICA_STREAMS_PATH, (request, socket, head) => {
    const child = lastSegment(REPLICA_STREAMS_PATH, request);
    const refusal = refusalOfReplica(components, request, child);
    if (refusal !== null) refuseUpgrade(socket, refusal);
    else
      webSockets.handleUpgrade(request, socket, head, (webSocket) =>
        connectToChild(components, child, streamOver(webSocket)),
      );
  });
}

/** Returns how the tunnel of a child, or with null of a replica, gets its bypasses (ADR 0040). */
function serveBypasses(server: SecureServer): (child: ChildPeer | null) => ExpectBypass {
  const gate = new BypassGate();
  server.onConnection((socket, beginTls) => gate.sort(socket, beginTls));
  return (child) => (arrived) =>
    gate.expect((socket) => {
      server.noteTakenOver(socket, child, TUNNEL_PATH);
      arrived(socket);
    });
}

/**
 * Refuses the upgrade and returns null if the peer is not a child or belongs to another replica.
 */
function admitChild(
  { core, driver, group, rejections }: UpgradeComponents,
  isOnDemand: boolean,
  request: IncomingMessage,
  socket: Duplex,
  mayConnect: typeof matchesRecord = isMember,
): ChildPeer | null {
  const peer = peerOf(request.socket);
  if (peer === null || 'refused' in peer) {
    rejections.add(
      `certificate refused: ${peer ? peer.refused : 'none was presented'}`,
      request.socket.remoteAddress ?? 'unknown',
    );
    refuseUpgrade(socket, 'certificate_refused');
    return null;
  }
  if (!core.leads && !(core.isServing && group.isVoter)) {
    const replica = group.leader ?? (isOnDemand ? group.otherVoters[0] : null);
    refuseUpgrade(socket, 'not_leading', replica ? { [LEADER_HEADER]: replica.url } : {});
    return null;
  }
  const record = core.state.children.get(peer.name)?.record;
  if (record?.needsApproval && matchesRecord(record, peer)) {
    driver.childRefused(peer);
    refuseUpgrade(socket, 'needs_approval');
    return null;
  }
  if (mayConnect(record, peer)) return peer;
  if (matchesRecord(record, peer)) {
    refuseUpgrade(socket, 'unavailable'); // restore/hold-until-accepted
    return null;
  }
  rejections.add('not a member', peer.name);
  if (!mayBeForged(request.socket)) driver.childRefused(peer);
  refuseUpgrade(socket, 'not_a_member');
  return null;
}

/** Returns null if the peer is not a replica of this orchestrator. */
function replicaOf({ core }: UpgradeComponents, request: IncomingMessage): ReplicaRecord | null {
  const peer = replicaPeerOf(request.socket);
  return peer === null || 'refused' in peer ? null : (core.state.replicas.get(peer.id) ?? null);
}

/**
 * Checks whether the requesting replica may be connected to the child through this one. Returns the
 * error code if not, and null otherwise.
 */
function refusalOfReplica(
  { core, group }: UpgradeComponents,
  request: IncomingMessage,
  child: string,
): ErrorCode | null {
  const peer = replicaPeerOf(request.socket);
  if (peer === null || 'refused' in peer) return 'certificate_refused';
  // Only voters are allowed, because the child trusts the other end as its parent, and a learner
  // must not be able to run programs on it.
  const isVoter = group.membership.some(({ id, role }) => id === peer.id && role === 'voter');
  if (!isVoter) return 'not_a_member';
  return core.state.children.has(child) && core.viaOf(child) === null ? null : 'not_found';
}

function connectToChild(
  { streams, localNode }: UpgradeComponents,
  child: string,
  connection: Duplex,
): void {
  connection.on('error', () => connection.destroy());
  if (child === localNode?.name) localNode.server.serve(connection);
  else
    streams.dial(child).then(
      (stream) => join(connection, stream),
      () => connection.destroy(),
    );
}

function streamOver(
  webSocket: Parameters<typeof createWebSocketStream>[0],
  expect?: ExpectBypass,
): Duplex {
  const connection = createWebSocketStream(webSocket);
  if (expect) setBypassSource(connection, { role: 'parent', expect, clock: systemClock });
  webSocket.once('close', () => connection.destroy());
  return connection;
}

function lastSegment(path: string, request: IncomingMessage): string {
  return (request.url ?? '').slice(path.length);
}
