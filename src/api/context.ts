/** The components that the routes use. */

import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type {
  FastifyBaseLogger,
  FastifyInstance,
  FastifyReply,
  FastifyRequest,
  RawServerDefault,
} from 'fastify';
import type { ZodTypeProvider } from 'fastify-type-provider-zod';
import type { FairQueue } from '../async/fair-queue.ts';
import type { Permission } from '../core/access/permissions.ts';
import type { Principal } from '../core/access/principal.ts';
import type { limits } from '../core/base/limits/limits.ts';
import type { ErrorCode } from '../core/model/errors.ts';
import type {
  CaHistory,
  Endorsement,
  IdentityOffer,
  IssuedCertificates,
  JoinResponse,
  RenewResponse,
  ReplicaJoinResponse,
  SealedSecrets,
} from '../core/model/messages/join.ts';
import type { ChildPeer } from '../core/model/messages/membership.ts';
import type { OidcClient } from '../core/model/oidc.ts';
import type { ClientRequest, RequestOutcome } from '../core/model/requests.ts';
import { validate } from '../core/model/validation.ts';
import type { PendingAction } from '../core/model/views/audit.ts';
import type { GroupView, ReplicaPeer } from '../core/model/views/replicas.ts';
import type { RequestResult } from '../core/orchestrator/state/changes.ts';
import type { Clock } from '../ports/clock.ts';
import type { UserBackend } from './access/user-backend.ts';
import type { Backend } from './backend.ts';
import { invalid, refusalError } from './errors.ts';
import type { ApiFeature } from './feature.ts';
import { idempotencyKeySchema } from './schemas.ts';
import type { OpenStreams } from './streams.ts';
import type { TracedRequest } from './tracing.ts';

declare module 'fastify' {
  interface FastifyRequest {
    /** The sender of the request, or `ANONYMOUS` on routes that need no token. */
    principal: Principal;
    backend: UserBackend;
    /** Undefined if the request is not traced. */
    trace: TracedRequest | undefined;
  }
  interface FastifyContextConfig {
    /** The permission that a route for users requires (access/authentication.ts). */
    permission?: Permission | 'any';
    /**
     * The route also accepts users whose roles apply only in clusters. Those clusters check the
     * request.
     */
    reachesClusters?: true;
    /** Set on a route that needs no token. */
    access?: 'unauthenticated' | 'certificate';
    /**
     * The route checks the certificate in its own `onRequest` hook, before the body is read, so the
     * body may be as large as a user's.
     */
    checksSenderFirst?: true;
    /** The route neither parses nor keeps the body, so the body may be as large as a user's. */
    discardsBody?: true;
    /** Programs send this write by the thousand, so it is traced only on request. */
    isFrequent?: true;
    /** Errors of this route, in addition to those of all routes. For the OpenAPI document. */
    errors?: readonly ErrorCode[];
  }
}

/**
 * Accepts new children and renews their certificates (src/drivers/orchestrator/join-handler.ts).
 */
export interface JoinService extends CaHistory {
  /** The owner of the client's certificate, or null if the client presented none. */
  peerOf(socket: unknown): ChildPeer | { readonly refused: string } | null;
  /** Renews a child's certificate. Rejects with a CodedError. */
  join(body: unknown): Promise<JoinResponse>;
  /** Renews a child's certificate. Rejects with a CodedError. */
  renew(peer: ChildPeer, body: unknown): Promise<RenewResponse>;
}

/**
 * The replicas of this orchestrator (src/drivers/replica/replica-join-handler.ts). All methods fail
 * with a CodedError.
 */
export interface ReplicaGroup {
  view(): GroupView;
  /** The owner of the client's certificate, or null if the client presented none. */
  peerOf(socket: unknown): ReplicaPeer | { readonly refused: string } | null;
  /** Throws `not_a_member` if the replica was removed. */
  checkMember(peer: ReplicaPeer): void;
  join(body: unknown): Promise<ReplicaJoinResponse>;
  renew(peer: ReplicaPeer, body: unknown): Promise<IssuedCertificates>;
  secrets(peer: ReplicaPeer): Promise<SealedSecrets>;
  move(peer: ReplicaPeer, body: unknown): Promise<void>;
  shareParentIdentity(offer: IdentityOffer): Promise<void>;
  /** Adds a record to the audit trail that a former leader could not commit. */
  record(pending: PendingAction): Promise<void>;
}

export interface MintedToken {
  readonly id: string;
  /** The SHA-256 hash of the token's secret, in hex. */
  readonly secretHash: string;
  /** Set for a user's token; see `TokenRecord`. */
  readonly siteKey?: string | undefined;
  readonly text: string;
}

export type ApiLimits = Pick<
  { readonly [Name in keyof typeof limits]: number },
  | 'requestBodyBytes'
  | 'unauthenticatedBodyBytes'
  | 'requestTimeoutMs'
  | 'openStreams'
  | 'openStreamsPerUser'
  | 'streamRightsMs'
  | 'watchBacklog'
  | 'streamHeartbeatMs'
  | 'lingerMs'
  | 'childResponseMs'
>;

export interface ApiComponents {
  readonly backend: Backend;
  readonly features: readonly ApiFeature[];
  readonly clock: Clock;
  readonly mintToken: (idPrefix: string) => MintedToken | Promise<MintedToken>;
  /** In a cluster, the endorsements that lead from its CA to the CAs of the levels above. */
  readonly endorsements?: () => Endorsement[] | undefined;
  /** If undefined, there are no routes for joining. */
  readonly admission?: JoinService | undefined;
  /**
   * Undefined if the log is kept in an external store, in which case there are no routes for
   * replicas.
   */
  readonly replicas?: ReplicaGroup | undefined;
  /** The name of this orchestrator, and the address of a client, for the audit trail. */
  readonly name?: () => string;
  readonly addressOf?: (request: IncomingMessage) => string;
  /** If undefined, users cannot sign in with OpenID Connect. */
  readonly oidc?: OidcClient | undefined;
  /**
   * The URLs of all replicas. Clients receive them with each response, so that they can try another
   * replica when one fails.
   */
  readonly replicaUrls?: (() => readonly string[]) | undefined;
  /** An instance's response to a Prometheus scrape. Rejects with a CodedError. */
  readonly readInstanceMetrics?: (id: string, signal: AbortSignal) => Promise<IncomingMessage>;
  /** Handles the parent's requests before `handler`, as the TLS port does for other requests. */
  readonly gate?: RequestListener;
  /** Serves a tunnel that the parent opens to connect services. */
  readonly serveTunnel?: ((socket: Duplex, head: Buffer) => void) | undefined;
  /** Warns the log that requests of this total size are about to block the event loop. */
  readonly expectWork?: ((bytes: number) => void) | undefined;
  /** Reports an unexpected error. The client does not see its details. */
  readonly defect: (error: unknown, where: string) => void;
}

/** Routes use `request.backend`, which checks the rights of the user. */
export interface RouteContext extends Omit<ApiComponents, 'backend'> {
  readonly limits: ApiLimits;
  readonly streams: OpenStreams;
  /** Lets users take turns at sending lists (paging/one-part-per-turn). */
  readonly listTurns: FairQueue;
}

export type Api = FastifyInstance<
  RawServerDefault,
  IncomingMessage,
  ServerResponse<IncomingMessage>,
  FastifyBaseLogger,
  ZodTypeProvider
>;

/** Submits a write and returns its result. */
export async function submit(
  request: FastifyRequest,
  write: ClientRequest,
): Promise<RequestOutcome> {
  return showOutcome(request, await request.backend.submit(write, idempotencyKey(request)));
}

/** Throws a refusal. A change of several parts answers with its first refusal or result. */
export function showOutcome(request: FastifyRequest, answer: RequestResult): RequestOutcome {
  const parts = (answer.ok && answer.value.results) || [];
  const outcome = parts.find(({ ok }) => !ok) ?? parts[0] ?? answer;
  const { serviceNames } = request.backend;
  if (!outcome.ok)
    throw refusalError({ ...outcome.error, what: serviceNames.showText(outcome.error.what) });
  return { effect: outcome.value.effect, name: serviceNames.nameOf(outcome.value.name) };
}

/**
 * Returns the request's idempotency key, if it has one. Throws `invalid_request` if the key is
 * malformed.
 */
export function idempotencyKey(request: FastifyRequest): string | undefined {
  const header = request.headers['idempotency-key'];
  if (header === undefined) return undefined;
  const key = validate(idempotencyKeySchema, header);
  if (!key.ok) throw invalid('Idempotency-Key', key.error[0]?.message ?? 'is not valid');
  return key.value;
}

/** A signal that aborts when the client disconnects, or after `withinMs`. */
export function callSignal(
  reply: FastifyReply,
  clock: Clock,
  withinMs?: number,
): { signal: AbortSignal; settle: () => void } {
  const controller = new AbortController();
  const abort = () => controller.abort();
  const cancelTimer = withinMs === undefined ? () => {} : clock.startTimer(withinMs, abort);
  reply.raw.once('close', abort);
  return {
    signal: controller.signal,
    /** Cancels the timeout. Call it once the response has begun. */
    settle: cancelTimer,
  };
}
