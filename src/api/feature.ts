/**
 * What a feature adds to the API. The feature builds it around its own services, which are real on
 * a replica (`src/features/replica.ts`) and in memory in tests.
 */
import type { FastifyRequest } from 'fastify';
import type { Principal } from '../core/access/principal.ts';
import type { Resource } from '../core/kinds/kind.ts';
import type { ClientRequest, RequestRefusal } from '../core/model/requests.ts';
import type { UserBackend } from './access/user-backend.ts';
import type { Api, RouteContext } from './context.ts';
import type { TracedRequest } from './tracing.ts';

export interface ApiFeature {
  /**
   * Called once for the server, and again for the OpenAPI document. Every read has to pass one of
   * the checks of `request.backend`: `require`, `filter` or `may` (access/no-existence-leak).
   */
  addRoutes(routes: Api, context: RouteContext): void;
  /** The paths at which users may upgrade a connection. The routes then get these requests. */
  readonly upgradePath?: RegExp;
  /**
   * Called for each valid manifest with full names. Returns the manifest to apply instead, or null.
   * `all` has the manifests of the same request. Rejects with a CodedError.
   */
  expandResource?(
    user: UserBackend,
    resource: Resource,
    all: readonly Resource[],
  ): Promise<Resource> | null;
  /** Called after the manifests of one `apply`, before the user gets the response. */
  resourcesApplied?(resources: readonly Resource[]): Promise<void>;
  /** Called before any request is submitted, once its permissions have been checked. */
  refuseRequest?(user: UserBackend, request: ClientRequest): Promise<RequestRefusal | null>;
  /** Returns the request to submit, with what the log has to record about its sender. */
  completeRequest?(principal: Principal, request: ClientRequest): ClientRequest;
  /** Called when the orchestrator has accepted a request, before the user gets the response. */
  requestAccepted?(principal: Principal, request: ClientRequest): Promise<void>;
  /** Called when the response to a traced request has ended. */
  requestEnded?(request: TracedRequest, status: number): void;
  /**
   * Whether `id` is a workload of this feature that ran on `node` and whose logs the user may read.
   */
  mayReadLogsOn?(user: UserBackend, id: string, node: string): boolean;
  /**
   * Called before a request is forwarded to a cluster. Returns the body if the feature has to read
   * it on the way, or null to leave it unread.
   */
  readForwardedBody?(forwarded: ForwardedRequest, context: RouteContext): Promise<string> | null;
}

export interface ForwardedRequest {
  readonly request: FastifyRequest;
  readonly cluster: string;
  /** The path in the cluster's API, after `/v1/`. */
  readonly path: string;
}
