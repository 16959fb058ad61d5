/** What a `WebSocketPeerLink` knows of one other replica. */
import type { WebSocket } from 'ws';
import { DialRoute } from '../../core/raft/dial-route.ts';
import type { Replica, ReplicaId } from '../../core/raft/membership.ts';
import type { DialRank } from './dial-rank.ts';
import type { PeerSocket } from './peer-socket.ts';

export interface Dial {
  readonly rank: DialRank;
  readonly webSocket: WebSocket;
  readonly relay: ReplicaId | null;
}

/** Another replica and the state of the link to it. */
export interface PeerState {
  replica: Replica;
  socket: PeerSocket | null;
  /** Null if `socket` is a direct connection. */
  relay: ReplicaId | null;
  /** Whether the peer dialled `socket` and dials streams back. */
  dialsBack: boolean;
  connectedAtMs: number;
  readonly dialRoute: DialRoute;
  dial: Dial | null;
  cancelPause: () => void;
  failures: number;
  /** The highest dial number seen between the two replicas. */
  lastDialNumber: number;
  /** The last reason that was logged, so that each is logged once. */
  lastWarning: string;
}

export function newPeer(replica: Replica, nowMs: number): PeerState {
  return {
    replica,
    socket: null,
    relay: null,
    dialsBack: false,
    connectedAtMs: 0,
    dialRoute: new DialRoute(nowMs),
    dial: null,
    cancelPause: () => undefined,
    failures: 0,
    lastDialNumber: 0,
    lastWarning: '',
  };
}

/** Aborts a dial whose result no longer matters. */
export function abandonDial(peer: PeerState): void {
  const { dial } = peer;
  peer.dial = null;
  dial?.webSocket.terminate();
}
