/** The log of one replica with its storage, its TLS port and its links, as in an orchestrator. */

import { LevelRaftStorage } from '../../src/adapters/level/raft-storage.ts';
import { decodeFrame, encodeFrame } from '../../src/adapters/peer/frames.ts';
import { WebSocketPeerLink } from '../../src/adapters/peer/web-socket-peer-link.ts';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { type ChildIdentity, dialReplicaOptions } from '../../src/adapters/tls/dial.ts';
import {
  refuseUpgrade,
  replicaPeerOf,
  SecureServer,
} from '../../src/adapters/tls/secure-server.ts';
import { Prng } from '../../src/core/base/prng.ts';
import type { Membership, ReplicaId } from '../../src/core/raft/membership.ts';
import { RaftLog } from '../../src/drivers/replica/raft-log.ts';

export interface ReplicaLogConfig {
  readonly id: ReplicaId;
  readonly directory: string;
  /** With the addresses of the links to the other replicas. */
  readonly membership: Membership;
  readonly identity: ChildIdentity;
  readonly peerPort: number;
}

export interface ReplicaLog {
  readonly log: RaftLog;
  /** Only needed if the process continues without the replica. */
  readonly closePort: () => Promise<void>;
}

/** The defaults of the program. */
const ELECTION_TIMEOUT_MIN_MS = 150;
const ELECTION_TIMEOUT_MAX_MS = 3_000;
const QUIET_MS = 1_000;

export async function startReplicaLog(config: ReplicaLogConfig): Promise<ReplicaLog> {
  const { id, identity, membership } = config;
  const random = new Prng(process.pid);
  const link = new WebSocketPeerLink(
    { clock: systemClock, random, warn: () => undefined, serve: () => undefined },
    { id, tls: (peer) => dialReplicaOptions(identity, peer) },
  );
  const server = new SecureServer({
    host: '127.0.0.1',
    port: config.peerPort,
    identity,
    request: (_, response) => response.writeHead(404).end(),
    onRefused: () => undefined,
  });
  server.onUpgrade('/peer', (request, socket, head) => {
    const peer = replicaPeerOf(socket);
    if (peer === null || 'refused' in peer) refuseUpgrade(socket, 'certificate_refused');
    else link.accept(request, socket, head, peer.id);
  });
  await server.open();
  const log = new RaftLog(
    {
      clock: systemClock,
      random,
      storage: new LevelRaftStorage(config.directory),
      link,
      frames: { encode: encodeFrame, decode: decodeFrame },
      attachment: () => null,
      hasVoterCertificate: () => true,
      onMembershipChanged: () => undefined,
    },
    {
      id,
      membership,
      leadership: 'standing',
      electionTimeoutMinMs: ELECTION_TIMEOUT_MIN_MS,
      electionTimeoutMaxMs: ELECTION_TIMEOUT_MAX_MS,
      quietMs: QUIET_MS,
    },
  );
  return { log, closePort: () => server.close() };
}
