/** Helpers shared by the routes for children and for replicas. */

import type { FastifyRequest } from 'fastify';
import { CodedError, type ErrorCode } from '../core/model/errors.ts';
import { FORWARDED_HEADER } from '../core/model/messages/leadership.ts';
import type { ReplicaGroup } from './context.ts';

/** The errors of a request to join with a token. */
export const JOIN_ERRORS: readonly ErrorCode[] = [
  'token_malformed',
  'token_unknown',
  'token_expired',
  'token_used_up',
  'wrong_role',
  'wrong_name',
  'name_reserved',
  'name_taken',
  'key_revoked',
  'clock_skew',
];

interface Authenticator<Peer> {
  /** The owner of the client's certificate, or null if the client presented none. */
  peerOf(socket: unknown): Peer | { readonly refused: string } | null;
}

/** Returns the owner of the client's certificate. Throws a CodedError if it is not accepted. */
export function authenticatedPeer<Peer extends { readonly name: string }>(
  { raw, headers }: FastifyRequest,
  authenticator: Authenticator<Peer>,
): Peer {
  // Refuse forwarded requests, because the client's certificate is not forwarded.
  if (headers[FORWARDED_HEADER] !== undefined) throw new CodedError('not_leading');
  const peer = authenticator.peerOf(raw.socket);
  if (peer === null)
    throw new CodedError('certificate_refused', 'the client did not present a certificate');
  if ('refused' in peer) throw new CodedError('certificate_refused', String(peer.refused));
  return peer;
}

/**
 * Throws unless a voter has sent the request. A learner does not hold the orchestrator's keys, and
 * must not be able to obtain them or to act for its users.
 */
export function requireVoter(request: FastifyRequest, group: ReplicaGroup, action: string): void {
  const peer = authenticatedPeer(request, group);
  group.checkMember(peer);
  if (group.view().replicas.find(({ id }) => id === peer.id)?.role !== 'voter')
    throw new CodedError('forbidden', `${peer.name} is not a voter; only voters can ${action}`);
}
