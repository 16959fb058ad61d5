/** Opens a WebSocket to another replica, directly or through relays (peer-relay.ts). */
import type { Duplex } from 'node:stream';
import type { ConnectionOptions } from 'node:tls';
import { WebSocket } from 'ws';
import { limits } from '../../core/base/limits/limits.ts';
import type { Replica, ReplicaId } from '../../core/raft/membership.ts';
import { formatPath, type RelayPath } from '../../core/raft/route-table.ts';
import { createAgent } from '../../io/http-client.ts';
import { RelayAgent } from './peer-relay.ts';

const PATH = '/peer';
/** Change this name whenever the frame layout or the data format of the log changes. */
export const PROTOCOL = 'tendril-peer-2';
/** In the order of preference. A link of the earlier protocol carries no frames. */
export const ACCEPTED_PROTOCOLS = [PROTOCOL, 'tendril-peer-1'];
export const DIAL_HEADER = 'tendril-dial';
/** The header that carries the path, in the order in which the dialled replica sees it. */
export const RELAY_HEADER = 'tendril-relay';
export const DIAL_TIMEOUT_MS = 10_000;

/** The certificate and key of this replica, the authority, and the check of a peer's identity. */
export type PeerTls = Pick<
  ConnectionOptions,
  'ca' | 'cert' | 'key' | 'checkServerIdentity' | 'minVersion'
>;

export interface PeerDialInit {
  readonly to: Replica;
  readonly path: RelayPath;
  readonly openStream: (hops: readonly ReplicaId[]) => Promise<Duplex>;
  readonly number: number;
  readonly tls: (peer: ReplicaId) => PeerTls;
}

/** Opens a WebSocket to a peer. A direct dial calls `onReached` once the machine has responded. */
export function openPeerWebSocket(
  { to, path, openStream, number, tls }: PeerDialInit,
  onReached: () => void = () => undefined,
): WebSocket {
  const isRelayed = path.length > 0;
  const agent = isRelayed
    ? new RelayAgent(() => openStream([...path, to.id]), tls(to.id))
    : createAgent('https:');
  return new WebSocket(`${to.url.replace(/^https:/, 'wss:')}${PATH}`, ACCEPTED_PROTOCOLS, {
    ...tls(to.id),
    agent,
    headers: {
      [DIAL_HEADER]: String(number),
      ...(isRelayed && { [RELAY_HEADER]: formatPath(path.toReversed()) }),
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
