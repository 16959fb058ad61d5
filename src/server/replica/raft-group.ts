/**
 * A replica group that uses the built-in log. It combines Raft on LevelDB, the links between
 * replicas, and the reconciler that converges the membership on the desired one.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { LevelRaftStorage } from '../../adapters/level/raft-storage.ts';
import { decodeFrame, encodeFrame } from '../../adapters/peer/frames.ts';
import { RELAY_PATH } from '../../adapters/peer/peer-relay.ts';
import { WebSocketPeerLink } from '../../adapters/peer/web-socket-peer-link.ts';
import { dialReplicaOptions } from '../../adapters/tls/dial.ts';
import { identifyReplica } from '../../adapters/tls/identify-replica.ts';
import {
  refuseUpgrade,
  replicaPeerOf,
  type SecureServer,
} from '../../adapters/tls/secure-server.ts';
import type { ErrorCode } from '../../core/model/errors.ts';
import type { PeerReport } from '../../core/model/messages/peer-report.ts';
import type { GroupView } from '../../core/model/views/replicas.ts';
import {
  isVoter,
  type Membership,
  type Replica,
  type ReplicaId,
} from '../../core/raft/membership.ts';
import { MembershipReconciler } from '../../drivers/replica/membership-reconciler.ts';
import { decodeReport, encodeReport } from '../../drivers/replica/peer-attachment.ts';
import { PeerSearch } from '../../drivers/replica/peer-search.ts';
import { RaftLog } from '../../drivers/replica/raft-log.ts';
import { RaftMembers } from '../../drivers/replica/raft-members.ts';
import { findReplicas } from '../discovery/find-replicas.ts';
import { systemRandom } from '../random.ts';
import { isLoopbackUrl } from '../up/listen.ts';
import type { GroupComponents } from './create-group.ts';
import { logFolderOf } from './log.ts';
import { RelayedPorts } from './relayed-ports.ts';
import type { ReplicatedGroup } from './replicated-group.ts';

/** The election timeout grows with the measured round trip, within these limits (ADR 0010). */
const ELECTION_TIMEOUT_MIN_MS = 150;
const ELECTION_TIMEOUT_MAX_MS = 3_000;
/** With on-demand leadership, the group quiesces after this time without a decision. */
const QUIET_MS = 1_000;
/** Replaces the report of a learner, which could be forged. */
const NO_CHILDREN: PeerReport = { load: 0, children: [] };

export interface RaftGroupInit {
  readonly id: string;
  readonly directory: string;
  /** The initial membership, used until the log contains one. */
  readonly membership: Membership;
  readonly leadership: GroupView['leadership'];
  /** The address in `--join`, which may be newer than the ones in the log. */
  readonly givenUrl?: string | undefined;
}

type RaftGroupComponents = Omit<GroupComponents, 'store'>;

export class RaftGroup extends RaftMembers implements ReplicatedGroup {
  readonly log: RaftLog;
  readonly #link: WebSocketPeerLink;
  readonly #ports: RelayedPorts;
  readonly #search: PeerSearch;
  readonly #reconciler: MembershipReconciler;
  readonly #components: RaftGroupComponents;
  readonly #init: RaftGroupInit;
  #server: SecureServer | null = null;

  constructor(components: RaftGroupComponents, init: RaftGroupInit) {
    super(init.id, init.membership);
    const { clock, logger, identity, core, events } = components;
    this.#components = components;
    this.#init = init;
    this.#link = new WebSocketPeerLink(
      {
        clock,
        random: systemRandom,
        warn: (message, details) => logger.warn(details, message),
        serve: (stream) => this.#server?.serve(stream),
      },
      { id: init.id, tls: (peer) => dialReplicaOptions(identity.replica, peer) },
    );
    this.#ports = new RelayedPorts({
      openRelayed: (to) => this.#link.openRelayed(to),
      onChanged: () => events.emit('peersChanged'),
    });
    events.on('certifiedRoleChanged', () => this.#link.reconnect());
    this.#search = this.#createSearch();
    this.log = this.#createLog();
    this.#reconciler = new MembershipReconciler(
      {
        clock,
        log: this.log,
        desired: () => core.state.replicas.values(),
        prepareVoter: (id) => this.#prepareVoter(id),
        hasVoterCertificate: (id) => this.#link.hasVoterCertificate(id),
        onEvent: (message, details) => logger.info(details, message),
      },
      init.id,
    );
  }

  serve(server: SecureServer, onRejected: (reason: string, subject: string) => void): void {
    this.#server = server;
    const replicaOf = (request: IncomingMessage, socket: Duplex): ReplicaId | null => {
      const peer = replicaPeerOf(request.socket);
      if (peer !== null && !('refused' in peer)) return peer.id;
      onRejected(
        `certificate refused: ${peer ? peer.refused : 'none was presented'}`,
        request.socket.remoteAddress ?? 'unknown',
      );
      refuseUpgrade(socket, 'certificate_refused');
      return null;
    };
    server.onUpgrade('/peer', (request, socket, head) => {
      const peer = replicaOf(request, socket);
      if (peer !== null) this.#link.accept(request, socket, head, peer);
    });
    server.onUpgrade(RELAY_PATH, (request, socket, head) => {
      const peer = replicaOf(request, socket);
      const refuse = (code: ErrorCode) => refuseUpgrade(socket, code);
      const path = request.url ?? '';
      if (peer !== null) this.#link.passOn({ path, socket, head, refuse }, peer);
    });
  }

  #mayServeChildren(name: string): boolean {
    const id = this.replicaNamed(name)?.id ?? '';
    return this.#link.hasVoterCertificate(id) || isVoter(this.membership, id);
  }

  async #prepareVoter(id: ReplicaId): Promise<boolean> {
    const replica = this.membership.find((one) => one.id === id);
    return replica === undefined || this.#components.prepareVoter(replica);
  }

  desiredChanged(): void {
    this.#reconciler.changed();
    this.#search.check();
  }

  dialUrl({ id, url }: Pick<Replica, 'id' | 'url'>): string {
    return this.#ports.urlOf(id) ?? this.#link.foundUrlOf(id) ?? url;
  }

  view(): GroupView {
    const { status } = this.log;
    const { membership } = this;
    const desired = [...this.#components.core.state.replicas.values()];
    const { relays } = this.#link;
    const nameOf = (id: ReplicaId) => membership.find((one) => one.id === id)?.name ?? id;
    const joining = desired.filter(({ id }) => !membership.some((replica) => replica.id === id));
    return {
      leadership: this.#init.leadership,
      term: status?.term ?? 0,
      leader: membership.find(({ id }) => id === status?.leader)?.name ?? null,
      paused: status?.isQuiesced ?? false,
      quorum: this.hasQuorum,
      commit: status?.commit ?? 0,
      replicas: [
        ...membership.map((replica) => ({
          id: replica.id,
          name: replica.name,
          url: replica.url,
          role: replica.role,
          wanted: desired.find(({ id }) => id === replica.id)?.role ?? null,
          leads: replica.id === status?.leader,
          self: replica.id === this.#init.id,
          connected: this.isReachable(replica.id),
          relays: relays.get(replica.id)?.map(nameOf),
          behind: this.#entriesBehind(replica.id),
        })),
        ...joining.map(({ id, name, url, role }) => ({
          id,
          name,
          url,
          role: null,
          wanted: role,
          leads: false,
          self: id === this.#init.id,
          connected: false,
          behind: null,
        })),
      ],
    };
  }

  async handOver(): Promise<void> {
    await this.#reconciler.handOver();
    this.#reconciler.close();
  }

  close(): void {
    this.#search.stop();
    this.#ports.update(new Set());
    this.#reconciler.close();
  }

  #createSearch(): PeerSearch {
    const { clock, logger, identity, events } = this.#components;
    const peers = () => this.membership.filter(({ id }) => id !== this.#init.id);
    return new PeerSearch(
      {
        clock,
        peers,
        isConnected: (id) => this.log.connected.has(id),
        searchLans: async () =>
          peers().every(({ url }) => isLoopbackUrl(url))
            ? []
            : findReplicas(clock, identity.replica.caPem),
        identify: (url) => identifyReplica(url, identity.replica),
        onLocated: (peer, url) => {
          if (!this.#link.setFoundUrl(peer, url)) return;
          if (url) logger.info({ url, replica: peer.id }, 'found a replica at another address');
          events.emit('peersChanged');
        },
        onFailure: (error) => logger.warn({ problem: String(error) }, 'cannot search for replicas'),
      },
      this.#init.givenUrl,
    );
  }

  #createLog(): RaftLog {
    const { clock, logger, core, events, reserve } = this.#components;
    const { id, directory, membership, leadership } = this.#init;
    return new RaftLog(
      {
        clock,
        random: systemRandom,
        storage: new LevelRaftStorage(logFolderOf(directory), (bytes) =>
          reserve.freeUpSpace(bytes),
        ),
        link: this.#link,
        hasVoterCertificate: (peer) => this.#link.hasVoterCertificate(peer),
        frames: { encode: encodeFrame, decode: decodeFrame },
        attachment: () =>
          leadership === 'on-demand' ? encodeReport(core.peerReport(clock.nowMs())) : null,
        onPeerReport: (replica, attachment) => {
          const report = this.#mayServeChildren(replica) ? decodeReport(attachment) : NO_CHILDREN;
          if (report) events.emit('peerReported', replica, report);
          else logger.warn({ replica }, 'a replica sent an invalid report about its children');
        },
        onMembershipChanged: () => events.emit('peersChanged'),
        onConnectionsChanged: () => {
          this.#ports.update(new Set(this.#link.relays.keys()));
          events.emit('peersChanged');
        },
      },
      {
        id,
        membership,
        leadership,
        electionTimeoutMinMs: ELECTION_TIMEOUT_MIN_MS,
        electionTimeoutMaxMs: ELECTION_TIMEOUT_MAX_MS,
        quietMs: QUIET_MS,
      },
    );
  }

  /**
   * Returns how many entries the given replica is behind, or null if this replica is not the
   * leader.
   */
  #entriesBehind(id: ReplicaId): number | null {
    const { status } = this.log;
    if (status?.role !== 'leader') return null;
    if (id === this.#init.id) return 0;
    return Math.max(0, status.lastIndex - (status.matchIndices.get(id) ?? 0));
  }
}
