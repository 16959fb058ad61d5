/**
 * The connections of a replica to its peers. Raft messages go to the core. The other messages are
 * handled here: reports on children (peer-reporter.ts), and membership announcements, from which a
 * replica that was offline learns of newer members (peer-directory.ts).
 */
import type { RaftInput } from '../../core/raft/contract.ts';
import { isVoter, type ReplicaId, votersOf } from '../../core/raft/membership.ts';
import type { PeerMessage, RaftMessage } from '../../core/raft/messages.ts';
import type { RaftStatus } from '../../core/raft/raft.ts';
import { PeerDirectory } from './peer-directory.ts';
import type { PeerReporter } from './peer-reporter.ts';
import type { RaftLogComponents } from './raft-log-components.ts';

type ConnectionChange = Extract<RaftInput, { readonly peer: ReplicaId }>;

/** The messages that a replica sends without leading or campaigning. */
const LEARNER_MESSAGES: readonly RaftMessage['type'][] = [
  'appendResponse',
  'readRequest',
  'snapshotResponse',
];

export interface PeerConnectionsComponents
  extends Pick<RaftLogComponents, 'link' | 'frames' | 'hasVoterCertificate'> {
  readonly reporter: PeerReporter;
  readonly status: () => RaftStatus;
  readonly onChanged: (change: ConnectionChange) => void;
  readonly onRaftMessage: (from: ReplicaId, message: RaftMessage) => void;
}

export class PeerConnections {
  readonly #components: PeerConnectionsComponents;
  readonly #directory = new PeerDirectory();
  readonly #connected = new Set<ReplicaId>();

  constructor(components: PeerConnectionsComponents) {
    this.#components = components;
  }

  /** The replicas with a connection to this one. */
  get connected(): ReadonlySet<ReplicaId> {
    return this.#connected;
  }

  open(): void {
    this.#components.link.open({
      connected: (peer) => {
        this.#connected.add(peer);
        this.#announceMembers(peer);
        this.#components.onChanged({ type: 'peerConnected', peer });
      },
      received: (peer, frame) => this.#received(peer, frame),
      disconnected: (peer) => {
        this.#connected.delete(peer);
        this.#components.onChanged({ type: 'peerDisconnected', peer });
      },
    });
    this.update();
  }

  /** Connects to the current peers, and announces the members to them. */
  update(): void {
    const { link, status } = this.#components;
    link.setPeers(this.#directory.peers(status()));
    for (const peer of this.#connected) this.#announceMembers(peer);
  }

  send(to: ReplicaId, message: PeerMessage): void {
    const { link, frames } = this.#components;
    link.send(to, frames.encode(message));
  }

  #received(from: ReplicaId, frame: Uint8Array): void {
    const { link, frames, reporter, status } = this.#components;
    const message = frames.decode(frame);
    if (message === null) link.refuse(from);
    else if (message.type === 'reportRequest') reporter.sendReport(from);
    else if (message.type === 'report')
      reporter.receive({ voter: from, attachment: message.attachment });
    else if (message.type !== 'membership') this.#raftMessageReceived(from, message);
    else if (this.#directory.receive(from, message, status())) this.update();
  }

  #raftMessageReceived(from: ReplicaId, message: RaftMessage): void {
    if (this.#maySend(from, message)) this.#components.onRaftMessage(from, message);
  }

  /** Raft trusts every peer, so a stolen learner could otherwise lead, or depose the leader. */
  #maySend(from: ReplicaId, message: RaftMessage): boolean {
    if (this.#components.hasVoterCertificate(from)) return true;
    const { membership, term } = this.#components.status();
    if (isVoter(membership, from)) return true;
    return LEARNER_MESSAGES.includes(message.type) && message.term <= term;
  }

  #announceMembers(peer: ReplicaId): void {
    const { peers: members, peersVersion: version, term } = this.#components.status();
    // A replica that has joined at a learner knows no voter until it receives the log.
    if (votersOf(members).length > 0)
      this.send(peer, { type: 'membership', term, version, members });
  }
}
