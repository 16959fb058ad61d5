/** Opens a WebSocket to another replica, directly or through a relay (peer-relay.ts). */
import type { ConnectionOptions } from 'node:tls';
import { WebSocket } from 'ws';
import { limits } from '../../core/base/limits/limits.ts';
import type { Replica, ReplicaId } from '../../core/raft/membership.ts';
import { createAgent } from '../../io/http-client.ts';
import { openRelayed, RelayAgent } from './peer-relay.ts';

const PATH = '/peer';
/** Change this name whenever the frame layout changes, so that replicas detect the difference. */
export const PROTOCOL = 'tendril-peer-1';
export const DIAL_HEADER = 'tendril-dial';
/** The header that carries the id of the relaying replica. */
export const RELAY_HEADER = 'tendril-relay';
/**
 * With this header, the dialling replica announces that it can dial back when asked to open a
 * relayed stream.
 */
export const BACK_HEADER = 'tendril-dials-back';
export const DIAL_TIMEOUT_MS = 10_000;

/** The certificate and key of this replica, the authority, and the check of a peer's identity. */
export type PeerTls = Pick<
  ConnectionOptions,
  'ca' | 'cert' | 'key' | 'checkServerIdentity' | 'minVersion'
>;

export interface PeerDialInit {
  readonly to: Replica;
  /** Null to connect directly. */
  readonly relay: Replica | null;
  readonly number: number;
  readonly tls: (peer: ReplicaId) => PeerTls;
}

/**
 * Opens a WebSocket to a peer. Calls `onReached` once the peer's machine, or the relay's, has
 * responded.
 */
export function openPeerWebSocket(
  { to, relay, number, tls }: PeerDialInit,
  onReached: () => void = () => undefined,
): WebSocket {
  const agent = relay
    ? new RelayAgent(() => openRelayed({ url: relay.url, tls: tls(relay.id) }, to.id), tls(to.id))
    : createAgent('https:');
  return new WebSocket(`${to.url.replace(/^https:/, 'wss:')}${PATH}`, [PROTOCOL], {
    ...tls(to.id),
    agent,
    headers: {
      [DIAL_HEADER]: String(number),
      [BACK_HEADER]: 'yes',
      ...(relay && { [RELAY_HEADER]: relay.id }),
    },
    perMessageDeflate: false,
    generateMask: noMask,
    maxPayload: limits.peerFrameBytes,
    handshakeTimeout: DIAL_TIMEOUT_MS,
    finishRequest: (request) => {
      request.once('socket', (socket) => socket.once('connect', onReached));
      request.end();
    },
  });
}

/**
 * Masks with zeros, which leaves the bytes as they are. Masks protect proxies from scripts in web
 * pages (RFC 6455, 10.3). There are no proxies inside TLS, and masking would cost both ends a pass
 * over every byte.
 */
function noMask(mask: Buffer): void {
  mask.fill(0);
}
