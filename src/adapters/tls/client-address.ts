/** Determines the client address of a request, even if other replicas have forwarded it. */
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';
import { replicaOf } from '../../formats/identity-name.ts';
import { peerCertificateOf } from '../../io/peer-certificate.ts';

/**
 * A replica puts its client's address here when it forwards a request. The header is trusted only
 * from replicas.
 */
export const CLIENT_HEADER = 'tendril-client';

export function clientAddressOf({ headers, socket }: IncomingMessage): string {
  const named = headers[CLIENT_HEADER];
  if (typeof named === 'string' && isReplica(socket)) return named;
  return (socket.remoteAddress ?? '').replace(/^::ffff:/, '');
}

function isReplica(socket: unknown): boolean {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return false;
  return replicaOf(peerCertificateOf(socket)?.subjectAltName) !== null;
}
