/**
 * The orchestrator as one user sees it. Routes get no other backend, and the compiler requires each
 * new method of `Backend` to be added here.
 *
 *  - access/no-existence-leak: A list contains only what the user may read. A name outside the
 *    user's namespaces is refused before it is looked up, so the response does not reveal whether
 *    it exists.
 */

import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Permission } from '../../core/access/permissions.ts';
import { isAllowed, type Principal, type Scope } from '../../core/access/principal.ts';
import {
  scopeOfInstance,
  scopeOfName,
  scopeOfObject,
  scopeOfRun,
  scopeOfVolume,
} from '../../core/access/scopes.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { namespaceOfId } from '../../core/base/namespaces.ts';
import { refused } from '../../core/base/result.ts';
import type { Declaration, ResourceKind } from '../../core/kinds/kind.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type { Sender } from '../../core/model/views/audit.ts';
import type { ReadingSubject } from '../../core/model/views/readings-view.ts';
import type { RebalanceRequest } from '../../core/model/views/rebalance.ts';
import type { StatusView, ViewChange } from '../../core/model/views/views.ts';
import { definitionOf } from '../../core/orchestrator/requests/requests.ts';
import type { BlobAccess } from '../../features/artifacts/api/blob-access.ts';
import type { RunSelection } from '../../features/tasks/core/run-view.ts';
import { type ChildCall, callChild } from '../../io/node-client.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import type { Backend } from '../backend.ts';
import { refusalError } from '../errors.ts';
import { forwardingHeaders } from './forwarding.ts';
import { Listings, viewsOf } from './listings.ts';
import { checkPermission, scopeOfResource } from './needs.ts';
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
} from './visibility.ts';

/** Routes must not use these directly. */
type Internal =
  | 'authenticate'
  | 'principalOf'
  | 'refuseEscalation'
  | 'rateLimitOf'
  | 'names'
  | 'dialChild';

export interface UserBackendComponents {
  readonly backend: Backend;
  readonly blobAccess: BlobAccess | undefined;
}

export interface UserBackendInit {
  readonly principal: Principal;
  readonly sender: () => Sender | undefined;
  /** Tells a cluster where the request has come from. */
  readonly senderHeader: () => Record<string, string>;
}

/** Each method throws `forbidden` if the user lacks the permission. */
export class UserBackend implements Omit<Backend, Internal> {
  readonly principal: Principal;
  readonly #backend: Backend;
  readonly #blobAccess: BlobAccess | undefined;
  readonly #init: UserBackendInit;

  constructor({ backend, blobAccess }: UserBackendComponents, init: UserBackendInit) {
    this.principal = init.principal;
    this.#backend = backend;
    this.#blobAccess = blobAccess;
    this.#init = init;
  }

  status(): StatusView {
    const all = this.#backend.status();
    const none = { known: 0, connected: 0 };
    const status = this.#may('nodes.read')
      ? all
      : { ...all, nodes: none, clusters: none, group: null };
    if (this.#may('services.read')) return status;
    const services = this.services();
    const instances = {
      wanted: services.reduce((sum, { wanted }) => sum + wanted, 0),
      running: services.reduce((sum, { running }) => sum + running, 0),
      waiting: this.instances().filter(({ child }) => child === null).length,
    };
    return { ...status, services: services.length, instances };
  }

  metrics() {
    return this.#with('system.read').metrics(this.#may('services.read'));
  }

  get listings(): Listings {
    return new Listings(this.#backend, this.principal);
  }

  resources(kind: ResourceKind) {
    return [...viewsOf(this.listings.resources(kind))];
  }

  resource(kind: ResourceKind, name: string) {
    const view = this.#reading(kind, name).resource(kind, name);
    return view && visibleResource(this.principal, view);
  }

  seal(kind: ResourceKind, declaration: Declaration) {
    return this.#writing(kind, declaration.name).seal(kind, declaration);
  }

  preview(kind: ResourceKind, declaration: Declaration) {
    return this.#reading(kind, declaration.name).preview(kind, declaration);
  }

  impactOf(kind: ResourceKind, declaration: Declaration) {
    const impact = this.#writing(kind, declaration.name).impactOf(kind, declaration);
    const visible = (ids: readonly string[]) =>
      ids.filter((id) => seesInstance(this.principal, id));
    return {
      replaced: visible(impact.replaced),
      signalled: visible(impact.signalled),
      rewritten: visible(impact.rewritten),
    };
  }

  warningFor(kind: ResourceKind, declaration: Declaration) {
    return this.#writing(kind, declaration.name).warningFor(kind, declaration);
  }

  services() {
    return this.#backend.services().filter(({ name }) => seesService(this.principal, name));
  }

  service(name: string) {
    return this.#readingService(name).service(name);
  }

  versions(service: string) {
    return this.#readingService(service).versions(service);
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
    return this.#with('services.read', scopeOfInstance(id)).instance(id);
  }

  /** An id can also name an instance or a task of the parent, which only the backend can tell. */
  instanceLogs(id: string, options: LogQuery, node?: string) {
    const backend = this.#with('logs.read', { namespace: namespaceOfId(id), level: 0 });
    const isReadable = (scope: Scope) => this.#may('logs.read', scope);
    // A node serves logs for any id, so the user must not be free to choose the node.
    const isPossible = this.#may('logs.read') || this.#hasRunOn(id, node);
    return backend.instanceLogs(id, options, isPossible ? node : undefined, isReadable);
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

  pool() {
    return this.#may('nodes.read') ? this.#backend.pool() : [];
  }

  operations() {
    const all = this.#backend.operations();
    return all.filter(({ topology }) => this.#may('topologies.read', scopeOfName(topology)));
  }

  runs(selection: RunSelection) {
    const isIncluded = (id: string) => this.#may('tasks.read', scopeOfRun(id));
    return this.#backend.runs({ ...selection, isIncluded });
  }

  run(id: string) {
    return this.#with('tasks.read', scopeOfRun(id)).run(id);
  }

  runEnds(id: string, signal: AbortSignal) {
    return this.#with('tasks.read', scopeOfRun(id)).runEnds(id, signal);
  }

  get objects(): Backend['objects'] {
    return {
      get: (key) => this.#with('objects.read', scopeOfObject(key)).objects.get(key),
      matching: (...query) =>
        this.#backend.objects
          .matching(...query)
          .filter(({ key }) => this.#may('objects.read', scopeOfObject(key))),
    };
  }

  tokens() {
    return this.#backend.tokens().filter((token) => seesToken(this.principal, token));
  }

  volumes() {
    const all = this.#backend.volumes();
    return all.filter(({ name }) => this.#may('services.read', scopeOfVolume(name)));
  }

  deleteVolume(owner: string, name: string) {
    const backend = this.#with('services.write', scopeOfVolume(owner));
    return backend.deleteVolume(owner, name, this.#init.sender());
  }

  events(afterSequence: number) {
    return this.#backend.events(afterSequence).filter((event) => seesEvent(this.principal, event));
  }

  decisions(limit: number, after?: number) {
    if (this.#may('services.read')) return this.#backend.decisions(limit, after);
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

  /** The verdict has only numbers and hashes. */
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
    return this.#backend.subscribe((change) => {
      const visible = visibleChange(this.principal, change);
      if (visible) listener(visible);
    });
  }

  /** For a route that submits all of its requests or none. */
  checkRequest(request: ClientRequest): void {
    for (const need of definitionOf(request).needs(request))
      checkPermission(this.principal, ...need);
    if (request.type === 'removeChild' && this.#isReplica(request.child))
      checkPermission(this.principal, 'system.write');
    const refusal = this.#backend.refuseEscalation(this.principal, request);
    if (refusal) throw refusalError(refusal);
  }

  answerEarly(request: ClientRequest) {
    this.checkRequest(request);
    return this.#backend.answerEarly(request);
  }

  async submit(request: ClientRequest, idempotencyKey?: string): ReturnType<Backend['submit']> {
    this.checkRequest(request);
    const refusal = await this.#blobAccess?.refuseNamed(this, request);
    if (refusal) return refused(refusal);
    // Otherwise a user could read the response to another user's request, or suppress that request.
    const isShared = idempotencyKey === undefined || this.#may('system.write');
    const key = isShared ? idempotencyKey : `${this.principal.name} ${idempotencyKey}`;
    const outcome = await this.#backend.submit(request, key, this.#init.sender());
    if (!outcome.ok) return refused(visibleRefusal(this.principal, outcome.error));
    await this.#blobAccess?.noteNamed(this.principal, request);
    return outcome;
  }

  /** The request names the user, and the cluster checks it. Rejects with a CodedError. */
  async callCluster(call: ChildCall): Promise<IncomingMessage> {
    const { child } = call;
    const { clusters = [], grants } = this.principal;
    const mayPass = grants.length > 0 || clusters.includes(child);
    const backend = mayPass ? this.#backend : this.#with('nodes.read');
    if (backend.child(child)?.kind !== 'cluster')
      throw new CodedError('not_found', `cluster ${child}`);
    const headers = {
      ...call.headers,
      ...this.#init.senderHeader(),
      ...forwardingHeaders(this.principal),
    };
    return callChild((name) => backend.dialChild(name), { ...call, headers });
  }

  /** A node knows no users. So the route chooses the call, and filters the response. */
  readonly dialNode = async (name: string): Promise<Duplex> => {
    if (this.child(name)?.kind !== 'node') throw new CodedError('not_found', `node ${name}`);
    return this.#backend.dialChild(name);
  };

  #isReplica(child: string): boolean {
    return this.#backend.status().group?.replicas.some(({ name }) => name === child) === true;
  }

  /** Whether this attempt of a run, whose output the user may read, has run on this node. */
  #hasRunOn(attempt: string, node: string | undefined): boolean {
    const words = attempt.split('.');
    return words.some((_, count) => {
      const id = words.slice(0, count).join('.');
      const run = this.#may('logs.read', scopeOfRun(id)) ? this.#backend.run(id) : null;
      return run?.parts.some((part) => part.id === attempt && part.node === node);
    });
  }

  #may(permission: Permission, scope?: Scope): boolean {
    return isAllowed(this.principal, permission, scope);
  }

  #with(permission: Permission, scope?: Scope): Backend {
    checkPermission(this.principal, permission, scope);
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
