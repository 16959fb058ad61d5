/**
 * The orchestrator as the API sees it, implemented by
 * src/drivers/orchestrator/orchestrator-backend.ts. Reads are answered from memory. Writes resolve
 * when they are committed.
 */

import type { Duplex, Readable } from 'node:stream';
import type { ChangeQuery, PreviewedChange } from '../changes/core/change.ts';
import type { CurrentDeclaration } from '../changes/core/keys.ts';
import type { Identity, Principal, Scope, SenderRights } from '../core/access/principal.ts';
import type { Result } from '../core/base/result.ts';
import type { Declaration, ResourceKind } from '../core/kinds/kind.ts';
import type { NodeUsageView } from '../core/model/messages/node-use.ts';
import type { RateLimit } from '../core/model/quota.ts';
import type {
  ClientRequest,
  RequestOutcome,
  RequestRefusal,
  RevocationRequest,
} from '../core/model/requests.ts';
import type { ServiceDirectory, ServiceUsersView } from '../core/model/spec/self-organising.ts';
import type {
  AuditFilter,
  AuditRecord,
  AuditVerdict,
  RecordedAction,
  Sender,
} from '../core/model/views/audit.ts';
import type { ChainVerdict, DecisionRecord } from '../core/model/views/decisions.ts';
import type { LongList } from '../core/model/views/long-list.ts';
import type { ReadingSubject, ReadingsView } from '../core/model/views/readings-view.ts';
import type { RebalancePlan, RebalanceRequest } from '../core/model/views/rebalance.ts';
import type {
  ChildView,
  ChosenInstance,
  EventView,
  InstanceView,
  ResourceView,
  ServiceView,
  StatusView,
  TokenView,
  VersionView,
  ViewChange,
  VolumeView,
} from '../core/model/views/views.ts';
import type { NodeCallOptions } from '../io/node-client.ts';
import type { LogQuery } from '../ports/runtime.ts';
import type { SiteSettings } from '../services/values/core/schema.ts';

export interface Backend {
  status(): StatusView;
  resources(kind: ResourceKind): readonly ResourceView[];
  resource(kind: ResourceKind, name: string): ResourceView | null;
  /**
   * Seals the secrets in a user's declaration. Call this first, because all other methods expect
   * its result. Throws `unavailable` if this replica lacks the key. For `isRenewed`, see
   * access/no-guess-is-confirmed.
   */
  seal(
    kind: ResourceKind,
    declaration: Declaration,
    isRenewed: (key: string) => boolean,
  ): Declaration;
  /** A resource as its manifest declared it. The result may contain secrets, so never show it. */
  unseal(kind: ResourceKind, name: string): CurrentDeclaration;
  /** The values and secrets that each of these sites gets. */
  siteSettings(paths: readonly string[]): SiteSettings;
  /**
   * Returns the declared spec in the form that users may see, for comparison with the current view.
   */
  preview(kind: ResourceKind, declaration: Declaration): unknown;
  services(): readonly ServiceView[];
  service(name: string): ServiceView | null;
  /** The keys of the services with this full name, whether they were declared here or above. */
  serviceKeys(name: string): readonly string[];
  /** The same for applications. */
  applicationKeys(name: string): readonly string[];
  /** The versions of a service, or null if there is no such service. */
  versions(service: string): readonly VersionView[] | null;
  /**
   * The users of a self-organising service. Null if there is no such service, or if it is not
   * self-organising.
   */
  usersOf(service: string): ServiceUsersView | null;
  /** The versions of a service, or null if there is no such service. */
  directory(service: string): ServiceDirectory | null;
  /** The instance for a user with this address. Throws `not_found` or `unavailable`. */
  resolve(service: string, user: string): ChosenInstance;
  /** Returns only the names, because building views takes time. */
  names(list: LongList): readonly string[];
  instances(): readonly InstanceView[];
  instance(id: string): InstanceView | null;
  children(): readonly ChildView[];
  child(name: string): ChildView | null;
  /** The node's resource usage over time. */
  usageOf(node: string): NodeUsageView;
  /**
   * The recorded resource usage of a node, cluster or service. Empty if the subject does not exist.
   */
  readingsOf(subject: ReadingSubject): ReadingsView;
  tokens(): readonly TokenView[];
  /** The response that the revocation would get now. */
  previewRevocation(request: RevocationRequest): Result<RequestOutcome, RequestRefusal>;
  volumes(): readonly VolumeView[];
  /**
   * Deletes the volume's data wherever no instance needs it. Rejects with a CodedError. `owner` is
   * the service; see `volumeOwner`.
   */
  deleteVolume(
    owner: string,
    name: string,
    sender?: Sender,
    idempotencyKey?: string,
    onlyChild?: string,
  ): Promise<RequestOutcome>;
  /** Audits an action that changes no state here, even while the log accepts nothing. */
  recordAction(action: RecordedAction, sender: Sender): Promise<void>;
  /** Events after this sequence number that are still kept, oldest first. */
  events(afterSequence: number): readonly EventView[];
  /**
   * The retained placement records, oldest first: the newest ones, or those after the number
   * `after`.
   */
  decisions(limit: number, after?: number): readonly DecisionRecord[];
  decision(number: number): DecisionRecord | null;
  verifyDecisions(): ChainVerdict;
  readonly audit: {
    /** The audit records that match the filter, oldest first. */
    list(filter: AuditFilter): AuditRecord[];
    verify(): AuditVerdict;
  };
  /** Only plans the moves, without carrying them out. */
  planRebalance(request: RebalanceRequest): Promise<Result<RebalancePlan, RequestRefusal>>;
  /** Calls `listener` after each change. Returns a function that unsubscribes it. */
  subscribe(listener: (change: ViewChange) => void): () => void;
  previewChange(query: ChangeQuery): Promise<PreviewedChange>;
  /** Like `submit`, for requests that declare something. Applies all of them or none. */
  submitChange(
    query: ChangeQuery,
    idempotencyKey?: string,
    sender?: Sender,
    rights?: SenderRights,
  ): Promise<Result<RequestOutcome, RequestRefusal>>;
  /**
   * Submits a request to the log. A retry with the same idempotency key is applied only once and
   * gets the same result, as long as the key is remembered. `sender` is recorded in events and the
   * audit trail.
   */
  submit(
    request: ClientRequest,
    idempotencyKey?: string,
    sender?: Sender,
    rights?: SenderRights,
  ): Promise<Result<RequestOutcome, RequestRefusal>>;
  /**
   * The output of an instance, wherever below this orchestrator it runs. Rejects with a CodedError.
   */
  instanceLogs(
    id: string,
    options: LogQuery & Pick<NodeCallOptions, 'headersFor'>,
    node?: string,
    isReadable?: (scope: Scope) => boolean,
  ): Promise<Readable>;
  /**
   * A connection on which the child (a cluster) serves its own API; the child dialled it. Rejects
   * with a CodedError.
   */
  dialChild(child: string): Promise<Duplex>;
  /**
   * Returns the user that a bearer token belongs to. Pass the client's `address` to record this as
   * a use of the token.
   */
  authenticate(tokenText: string, address?: string): Result<Principal, RequestRefusal>;
  /** The rights of a user at this orchestrator. An unknown user has none. */
  principalOf(identity: Identity): Principal;
  /**
   * Returns a refusal if the request would grant or revoke a right that the principal lacks, and
   * null otherwise.
   */
  refuseEscalation(principal: Principal, request: ClientRequest): RequestRefusal | null;
  rateLimitOf(namespace: string): RateLimit | undefined;
  /** Returns the metrics in the Prometheus text format. */
  metrics(withServices: boolean): Promise<string>;
}
