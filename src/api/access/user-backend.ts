/**
 * The orchestrator as one user sees it. Routes get no other backend, and the compiler requires each
 * new method of `Backend` to be added here. Features check their own reads with `may`, `require`
 * and `filter`.
 *
 *  - access/no-existence-leak: A list contains only what the user may read. A name outside the
 *    user's namespaces is refused before it is looked up, so the response does not reveal whether
 *    it exists.
 */

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { answerOf, NOT_TRIED } from '../../changes/core/apply-change.ts';
import type { ChangeQuery, PreviewedChange } from '../../changes/core/change.ts';
import { isDeclaring } from '../../changes/core/change.ts';
import { ownerKeyOf } from '../../core/access/access-index.ts';
import { permissionsOfKind } from '../../core/access/kind-permissions.ts';
import type { Permission } from '../../core/access/permissions.ts';
import {
  isAllowed,
  isAllowedSomewhere,
  limitedRightsOf,
  type Principal,
  type Scope,
  type SenderRights,
} from '../../core/access/principal.ts';
import { scopeOfInstance, scopeOfName, scopeOfVolume } from '../../core/access/scopes.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { namespaceOfId } from '../../core/base/namespaces.ts';
import { refused } from '../../core/base/result.ts';
import { definitionKind } from '../../core/kinds/custom/kind.ts';
import { type DefinitionView, wordsOfKind } from '../../core/kinds/custom/schema.ts';
import type { Declaration, Resource, ResourceKind } from '../../core/kinds/kind.ts';
import { completePrograms } from '../../core/kinds/service/complete-programs.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { ClientRequest, RevocationRequest } from '../../core/model/requests.ts';
import type { RecordedAction, Sender } from '../../core/model/views/audit.ts';
import type { LogSearch } from '../../core/model/views/log-search.ts';
import { noticesOf } from '../../core/model/views/notices.ts';
import type { ReadingSubject } from '../../core/model/views/readings-view.ts';
import type { RebalanceRequest } from '../../core/model/views/rebalance.ts';
import type { StatusView, ViewChange } from '../../core/model/views/views.ts';
import { issuerOf } from '../../core/orchestrator/access/lineage.ts';
import { listActions } from '../../core/orchestrator/audit/apply-audited.ts';
import { definitionOf } from '../../core/orchestrator/requests/requests.ts';
import { type ChildCall, callChild } from '../../io/node-client.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { partsOf } from '../../services/applications/core/member-requests.ts';
import { visibleSettings } from '../../services/values/core/site-inputs.ts';
import type { Backend } from '../backend.ts';
import { refusalError } from '../errors.ts';
import type { ApiFeature } from '../feature.ts';
import { type LogSearchOptions, searchChildren } from '../log-search.ts';
import { canPrintSecret, visiblePreview, visibleService } from './environments.ts';
import { formatActions, listForwardedActions } from './forwarded-actions.ts';
import { forwardingHeaders } from './forwarding.ts';
import { Listings, viewsOf } from './listings.ts';
import { checkPermission, scopeOfResource } from './needs.ts';
import { isListed, ServiceNames } from './service-names.ts';
import {
  seesChild,
  seesEvent,
  seesInstance,
  seesService,
  seesToken,
  visibleChange,
  visibleChild,
  visibleRefusal,
  visibleResource,
  visibleRevocation,
} from './visibility.ts';

type UserChange = Omit<ChangeQuery, 'accepted'> & Partial<Pick<ChangeQuery, 'accepted'>>;

const NEEDS_CONSENT = { code: 'needs_consent', what: '' } as const;

/** The requests that issue tokens or hand them over. */
const NEEDS_SENDER: ReadonlySet<ClientRequest['type']> = new Set([
  'approveMachine',
  'createToken',
  'revokeToken',
  'revokeUser',
]);

/** The methods of `Backend` that are hidden from routes. */
type Internal =
  | 'authenticate'
  | 'principalOf'
  | 'refuseEscalation'
  | 'previewRevocation'
  | 'rateLimitOf'
  | 'names'
  | 'serviceKeys'
  | 'applicationKeys'
  | 'deleteVolume'
  | 'dialChild';

export interface UserBackendComponents {
  readonly backend: Backend;
  readonly features: readonly ApiFeature[];
}

export interface UserBackendInit {
  readonly principal: Principal;
  readonly sender: () => Sender | undefined;
  /** The harms that the request names in its header. */
  readonly accepted: () => readonly string[];
  /** Builds the header that tells a cluster where a forwarded request came from. */
  readonly senderHeader: () => Record<string, string>;
  /** Builds the header that continues the request's trace at a child. */
  readonly traceHeader: (child: string) => Record<string, string>;
  /** Called when `actionsHeader` has changed. */
  readonly actionsChanged: () => void;
}

/**
 * Wraps the backend for one user. Each method throws `forbidden` if the user lacks the permission.
 */
export class UserBackend implements Omit<Backend, Internal> {
  readonly principal: Principal;
  readonly #backend: Backend;
  readonly #features: readonly ApiFeature[];
  readonly #init: UserBackendInit;
  readonly #pending = new WeakMap<Resource, ClientRequest>();
  /** What the audit trail has about this request. */
  readonly #actions: RecordedAction[] = [];

  constructor({ backend, features }: UserBackendComponents, init: UserBackendInit) {
    this.principal = init.principal;
    this.#backend = backend;
    this.#features = features;
    this.#init = init;
  }

  /** Whether the user has the permission in `scope` or, without a scope, in all namespaces. */
  may(permission: Permission, scope?: Scope): boolean {
    return isAllowed(this.principal, permission, scope);
  }

  /**
   * Like `may`, but throws `forbidden`. Call it before a name is looked up
   * (access/no-existence-leak).
   */
  require(permission: Permission, scope?: Scope): void {
    checkPermission(this.principal, permission, scope);
  }

  /** Returns the items in whose scope the user has the permission. */
  filter<Item>(
    permission: Permission,
    items: readonly Item[],
    scopeOf: (item: Item) => Scope,
  ): Item[] {
    return items.filter((item) => this.may(permission, scopeOf(item)));
  }

  status(): StatusView {
    const all = this.#backend.status();
    const none = { known: 0, connected: 0 };
    const status = this.may('nodes.read')
      ? all
      : { ...all, nodes: none, clusters: none, group: null };
    if (this.may('services.read')) return status;
    const services = this.services();
    const instances = {
      wanted: services.reduce((sum, { wanted }) => sum + wanted, 0),
      running: services.reduce((sum, { running }) => sum + running, 0),
      waiting: this.instances().filter(({ child }) => child === null).length,
    };
    return { ...status, services: services.length, instances, notices: noticesOf(services) };
  }

  metrics() {
    return this.#with('system.read').metrics(this.may('services.read'));
  }

  /** The other methods take the key of a service, so routes convert names with this first. */
  get serviceNames(): ServiceNames {
    return new ServiceNames(this.#backend, this.principal);
  }

  get listings(): Listings {
    return new Listings(this.#backend, this.principal);
  }

  resources(kind: ResourceKind) {
    return [...viewsOf(this.listings.resources(kind))];
  }

  resource(kind: ResourceKind, name: string) {
    if (kind === serviceKind) return this.service(name);
    const view = this.#reading(kind, name).resource(kind, name);
    if (!view) return null;
    return this.serviceNames.showResource(
      kind.singular,
      visibleResource(this.principal, kind, view),
    );
  }

  /** The custom kinds that the user may read, or for which the user has a permission. */
  customKinds() {
    const isVisible = ({ name }: DefinitionView) =>
      [definitionKind.permissions.read, ...Object.values(permissionsOfKind(name))].some((one) =>
        isAllowedSomewhere(this.principal, one),
      );
    // The cast is safe, because these are the views of this kind.
    return (this.#backend.resources(definitionKind) as DefinitionView[])
      .filter(isVisible)
      .map(({ name, spec }) => ({ name, plural: wordsOfKind(name, spec)[1] }));
  }

  /** Throws unless the user has the permission somewhere, and then unless the kind exists. */
  requireCustomKind(kind: string, permission: Permission): void {
    if (!isAllowedSomewhere(this.principal, permission)) this.require(permission);
    if (!this.#backend.resource(definitionKind, kind)) throw new CodedError('unknown_kind', kind);
  }

  /** Lets features complete a manifest. Call it before the manifest becomes a request. */
  async expand(resource: Resource, all: readonly Resource[] = []): Promise<Resource> {
    let expanded = resource;
    for (const feature of this.#features)
      expanded = (await feature.expandResource?.(this, expanded, all)) ?? expanded;
    return completePrograms(expanded, this.principal);
  }

  async finishApply(resources: readonly Resource[]): Promise<void> {
    for (const feature of this.#features) await feature.resourcesApplied?.(resources);
  }

  /** The request for a manifest that other manifests depend on. Each is sealed only once. */
  pendingRequest(kind: ResourceKind, resource: Resource): ClientRequest {
    const { metadata, spec } = resource;
    const request =
      this.#pending.get(resource) ?? kind.applyRequest(this.seal(kind, { ...metadata, spec }));
    this.#pending.set(resource, request);
    return request;
  }

  /** `isWritten` tells the keys that the user has sent from those that were `unseal`ed. */
  seal(kind: ResourceKind, declaration: Declaration, isWritten = (_key: string) => true) {
    const isRenewed = (key: string) =>
      isWritten(key) && !canPrintSecret(this.principal, declaration.name);
    return this.#writing(kind, declaration.name).seal(kind, declaration, isRenewed);
  }

  unseal(kind: ResourceKind, name: string) {
    return this.#writing(kind, name).unseal(kind, name);
  }

  siteSettings(paths: readonly string[]) {
    return visibleSettings(this.#with('nodes.read').siteSettings(paths), this.principal);
  }

  preview(kind: ResourceKind, declaration: Declaration) {
    const { name } = declaration;
    const backend = this.#reading(kind, name);
    const shown = { name, spec: backend.preview(kind, declaration) };
    return visiblePreview(this.principal, kind, shown, () => backend.resource(kind, name));
  }

  services() {
    return this.#backend
      .services()
      .filter((view) => isListed(view) && seesService(this.principal, view.name))
      .map((view) => this.serviceNames.showService(view));
  }

  service(name: string) {
    const view = this.#readingService(name).service(name);
    return view && this.serviceNames.showService(view);
  }

  versions(service: string) {
    const versions = this.#readingService(service).versions(service);
    return versions?.map((view) => visibleService(this.principal, service, view)) ?? null;
  }

  usersOf(service: string) {
    return this.#readingService(service).usersOf(service);
  }

  directory(service: string) {
    return this.#readingService(service).directory(service);
  }

  resolve(service: string, user: string) {
    return this.#readingService(service).resolve(service, user);
  }

  instances() {
    return [...viewsOf(this.listings.instances())];
  }

  instance(id: string) {
    const view = this.#with('services.read', scopeOfInstance(id)).instance(id);
    return view && this.serviceNames.showInstance(view);
  }

  /**
   * Returns an instance's logs. The backend checks the permission again, because only it can tell
   * whether the id belongs to an instance or task of the parent.
   */
  instanceLogs(id: string, options: LogQuery, node?: string) {
    const backend = this.#with('logs.read', { namespace: namespaceOfId(id), level: 0 });
    const isReadable = (scope: Scope) => this.may('logs.read', scope);
    // A node serves logs for any id, so the user must not be free to choose the node.
    const isPossible =
      node !== undefined &&
      (this.may('logs.read') ||
        this.#features.some((feature) => feature.mayReadLogsOn?.(this, id, node)));
    const query = { ...options, headersFor: this.#init.traceHeader };
    return backend.instanceLogs(id, query, isPossible ? node : undefined, isReadable);
  }

  searchLogs(search: LogSearch, options: LogSearchOptions) {
    for (const key of search.service.split(',')) this.require('logs.read', scopeOfName(key));
    const headersFor = this.#init.traceHeader;
    return searchChildren(this.#backend, search, { ...options, headersFor });
  }

  children() {
    return [...viewsOf(this.listings.children())];
  }

  child(name: string) {
    const backend = seesChild(this.principal, name) ? this.#backend : this.#with('nodes.read');
    const view = backend.child(name);
    return view && visibleChild(this.principal, view);
  }

  usageOf(node: string) {
    return this.#with('nodes.read').usageOf(node);
  }

  readingsOf(subject: ReadingSubject) {
    const backend =
      subject.kind === 'service' ? this.#readingService(subject.name) : this.#with('nodes.read');
    return backend.readingsOf(subject);
  }

  tokens() {
    return this.#backend.tokens().filter((token) => seesToken(this.principal, token));
  }

  volumes() {
    return this.filter('services.read', this.#backend.volumes(), ({ name }) => scopeOfVolume(name));
  }

  async deleteVolume(owner: string, name: string, idempotencyKey?: string, child?: string) {
    const backend = this.#with('services.write', scopeOfVolume(owner));
    const subject = `volume/${owner}/${name}`;
    const key = idempotencyKey && `${ownerKeyOf(this.principal)} ${subject} ${idempotencyKey}`;
    const note = () => this.#noteActions([{ action: 'delete', subject, details: {} }]);
    try {
      const outcome = await backend.deleteVolume(owner, name, this.#init.sender(), key, child);
      note();
      return outcome;
    } catch (error) {
      // The deletion has begun, and finishes later.
      if (error instanceof CodedError && error.code === 'unreachable') note();
      throw error;
    }
  }

  /** Call it once the user's permission for the action has been checked. */
  readonly recordAction = (action: RecordedAction): Promise<void> => {
    this.#noteActions([action]);
    return this.#backend.recordAction(action, this.#init.sender() ?? { name: this.principal.name });
  };

  /** The value of `ACTIONS_HEADER`. */
  get actionsHeader(): string {
    return formatActions(this.#actions);
  }

  events(afterSequence: number) {
    return this.#backend
      .events(afterSequence)
      .filter((event) => seesEvent(this.principal, event))
      .map((event) => this.serviceNames.showEvent(event));
  }

  decisions(limit: number, after?: number) {
    if (this.may('services.read')) return this.#backend.decisions(limit, after);
    const visible = this.#backend
      .decisions(limits.decisionRecords, after)
      .filter(({ instance }) => seesInstance(this.principal, instance));
    return after === undefined
      ? visible.slice(Math.max(0, visible.length - limit))
      : visible.slice(0, limit);
  }

  decision(number: number) {
    const record = this.#backend.decision(number);
    return record && seesInstance(this.principal, record.instance) ? record : null;
  }

  /** Needs no further permission check, because the result contains only numbers and hashes. */
  verifyDecisions() {
    return this.#backend.verifyDecisions();
  }

  get audit() {
    return this.#with('audit.read').audit;
  }

  planRebalance(request: RebalanceRequest) {
    const scope = request.service === undefined ? undefined : scopeOfName(request.service);
    return this.#with('services.write', scope).planRebalance(request);
  }

  subscribe(listener: (change: ViewChange) => void) {
    const show = this.serviceNames.watchChanges();
    return this.#backend.subscribe((change) => {
      const visible = visibleChange(this.principal, change);
      for (const shown of visible ? show(visible) : []) {
        const isHidden = shown.kind === 'service' && shown.view && !isListed(shown.view);
        listener(isHidden ? { ...shown, view: null } : shown);
      }
    });
  }

  /**
   * Throws if the user may not submit the request. A route that submits all of its requests or none
   * calls this for each of them first.
   */
  checkRequest(request: ClientRequest): void {
    for (const need of definitionOf(request).needs(request))
      checkPermission(this.principal, ...need);
    if (request.type === 'removeChild' && this.#isReplica(request.child))
      checkPermission(this.principal, 'system.write');
    const refusal = this.#backend.refuseEscalation(this.principal, request);
    if (refusal) throw refusalError(refusal);
  }

  /** Like `checkRequest`, and then yields the reasons for which features refuse the user. */
  async *refusalsOf(request: ClientRequest) {
    this.checkRequest(request);
    for (const part of partsOf(request))
      for (const feature of this.#features) {
        const refusal = await feature.refuseRequest?.(this, part);
        if (refusal) yield refusal;
      }
  }

  /** Shows only the services that the user may read. */
  async previewChange(query: UserChange): Promise<PreviewedChange> {
    for (const part of query.parts) this.checkRequest(part);
    const preview = await this.#backend.previewChange(this.#withConsent(query));
    const { details } = visibleRefusal(this.principal, {
      ...NEEDS_CONSENT,
      details: preview.harms,
    });
    const effects = preview.effects.filter(({ service }) => seesService(this.principal, service));
    return { ...preview, effects, harms: [...details] };
  }

  submitChange(query: UserChange, idempotencyKey?: string): ReturnType<Backend['submit']> {
    return this.#submit(query.parts, idempotencyKey, (parts, ...sent) =>
      this.#backend.submitChange(this.#withConsent({ ...query, parts }), ...sent),
    );
  }

  submit(request: ClientRequest, idempotencyKey?: string): ReturnType<Backend['submit']> {
    if (isDeclaring(request)) return this.submitChange({ parts: [request] }, idempotencyKey);
    return this.#submit([request], idempotencyKey, ([completed = request], ...sent) =>
      this.#backend.submit(completed, ...sent),
    );
  }

  /** Applies a revocation or previews it. The response names only what the user may see. */
  async revoke(request: RevocationRequest, isDryRun: boolean, idempotencyKey?: string) {
    this.checkRequest(request);
    const answer = isDryRun
      ? this.#backend.previewRevocation(this.#withSender(request))
      : await this.submit(request, idempotencyKey);
    if (!answer.ok) throw refusalError(answer.error);
    const { effect, name, revocation } = answer.value;
    return {
      effect,
      name,
      revocation: revocation && visibleRevocation(this.principal, revocation),
    };
  }

  #withSender<Request extends ClientRequest>(request: Request): Request {
    if (!NEEDS_SENDER.has(request.type)) return request;
    return { ...request, by: issuerOf(this.principal, this.#init.sender()) };
  }

  #withConsent({ accepted = [], ...query }: UserChange): ChangeQuery {
    const rights = limitedRightsOf(this.principal);
    return { ...query, rights, accepted: [...accepted, ...this.#init.accepted()] };
  }

  async #submit(
    requests: readonly ClientRequest[],
    idempotencyKey: string | undefined,
    send: (
      requests: ClientRequest[],
      key?: string,
      sender?: Sender,
      rights?: SenderRights,
    ) => ReturnType<Backend['submit']>,
  ): ReturnType<Backend['submit']> {
    for (const [at, request] of requests.entries())
      for await (const refusal of this.refusalsOf(request))
        return answerOf(requests.map((_, index) => (index === at ? refused(refusal) : NOT_TRIED)));
    // Scope the idempotency key to the user. Otherwise one user could read the response to
    // another's request, or suppress that request.
    const isShared = idempotencyKey === undefined || this.may('system.write');
    const key = isShared ? idempotencyKey : `${ownerKeyOf(this.principal)} ${idempotencyKey}`;
    const completed = requests.map((request) =>
      this.#features.reduce(
        (one, feature) => feature.completeRequest?.(this.principal, one) ?? one,
        this.#withSender(request),
      ),
    );
    const rights = limitedRightsOf(this.principal);
    const outcome = await send(completed, key, this.#init.sender(), rights);
    if (!outcome.ok) return refused(visibleRefusal(this.principal, outcome.error));
    const { results = [outcome] } = outcome.value;
    if (results.some(({ ok }) => !ok)) return outcome;
    for (const [at, request] of completed.entries()) {
      const result = results[at];
      if (result?.ok) this.#noteActions(listActions(request, result.value));
    }
    for (const part of requests.flatMap(partsOf))
      for (const feature of this.#features) await feature.requestAccepted?.(this.principal, part);
    return outcome;
  }

  /**
   * Forwards a call to a cluster along with the user's identity, so that the cluster can check the
   * permissions. Rejects with a CodedError.
   */
  async callCluster(call: ChildCall): Promise<IncomingMessage> {
    const { child } = call;
    const { clusters = [], grants } = this.principal;
    const mayPass = grants.length > 0 || clusters.includes(child);
    const backend = mayPass ? this.#backend : this.#with('nodes.read');
    if (backend.child(child)?.kind !== 'cluster')
      throw new CodedError('not_found', `site ${child}`);
    const headers = {
      ...call.headers,
      ...this.#init.senderHeader(),
      ...this.#init.traceHeader(child),
      ...forwardingHeaders(this.principal),
    };
    let isSent = false;
    let response: IncomingMessage | undefined;
    const dial = async (name: string) => {
      const connection = await backend.dialChild(name);
      isSent = !call.signal.aborted;
      return connection.on('error', () => undefined); // it may break while the records are stored
    };
    try {
      response = await callChild(dial, { ...call, headers });
      return response;
    } finally {
      if (isSent) await Promise.all(listForwardedActions(call, response).map(this.recordAction));
    }
  }

  /**
   * Opens a connection to a node. Nodes do not check permissions, so the calling route must
   * restrict what it requests and filter the response.
   */
  readonly dialNode = async (name: string): Promise<Duplex> => {
    if (this.child(name)?.kind !== 'node') throw new CodedError('not_found', `node ${name}`);
    return this.#backend.dialChild(name);
  };

  #noteActions(actions: readonly RecordedAction[]): void {
    this.#actions.push(...actions);
    this.#init.actionsChanged();
  }

  #isReplica(child: string): boolean {
    return this.#backend.status().group?.replicas.some(({ name }) => name === child) === true;
  }

  #with(permission: Permission, scope?: Scope): Backend {
    this.require(permission, scope);
    return this.#backend;
  }

  #readingService(name: string): Backend {
    return this.#with('services.read', scopeOfName(name));
  }

  #reading(kind: ResourceKind, name: string): Backend {
    return this.#with(kind.permissions.read, scopeOfResource(kind, name));
  }

  #writing(kind: ResourceKind, name: string): Backend {
    return this.#with(kind.permissions.write, kind.isNamespaced ? scopeOfName(name) : undefined);
  }
}
