/** Answers the reads and writes of the API from a running orchestrator. */

import type { Duplex, Readable } from 'node:stream';
import type { ChangeQuery, PreviewedChange } from '../../changes/core/change.ts';
import { type CurrentDeclaration, readDeclaration } from '../../changes/core/keys.ts';
import { ChangeChecker } from '../../changes/node/change-checker.ts';
import type { Identity, Principal, SenderRights } from '../../core/access/principal.ts';
import { must } from '../../core/base/assert.ts';
import type { Result } from '../../core/base/result.ts';
import type { Declaration, ResourceKind } from '../../core/kinds/kind.ts';
import { rateLimitOf } from '../../core/kinds/namespace/rules.ts';
import { kindNamed } from '../../core/kinds/registry.ts';
import { isConnected } from '../../core/model/child-state.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { NodeUsageView } from '../../core/model/messages/node-use.ts';
import type {
  ClientRequest,
  RequestOutcome,
  RequestRefusal,
  RevocationRequest,
} from '../../core/model/requests.ts';
import type { SecretCipher } from '../../core/model/spec/secrets.ts';
import type { ServiceDirectory, ServiceUsersView } from '../../core/model/spec/self-organising.ts';
import type { AuditFilter, RecordedAction, Sender } from '../../core/model/views/audit.ts';
import type { ChainVerdict, DecisionRecord } from '../../core/model/views/decisions.ts';
import type { LongList } from '../../core/model/views/long-list.ts';
import { noticesOf } from '../../core/model/views/notices.ts';
import type { ReadingSubject, ReadingsView } from '../../core/model/views/readings-view.ts';
import type { RebalancePlan, RebalanceRequest } from '../../core/model/views/rebalance.ts';
import type { GroupView } from '../../core/model/views/replicas.ts';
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
} from '../../core/model/views/views.ts';
import { previewRevocation } from '../../core/orchestrator/access/revoke.ts';
import { listedNames } from '../../core/orchestrator/views/listed-names.ts';
import { childView, instanceView } from '../../core/orchestrator/views/views.ts';
import { volumeViews } from '../../data/core/volume-requests.ts';
import { type VolumeDeletionComponents, VolumeDeletions } from '../../data/node/volume-deletion.ts';
import type { PolicyModule } from '../../ports/policy-module.ts';
import { locateUser, type UserPositions } from '../../ports/user-positions.ts';
import { findApplicationKeys } from '../../services/applications/core/records.ts';
import { serviceView, versionViews } from '../../services/reconcile/core/service-views.ts';
import { chooseDestination } from '../../services/self-organising/core/choose-destination.ts';
import type { SiteSettings } from '../../services/values/core/schema.ts';
import { settingsOfSites } from '../../services/values/core/site-inputs.ts';
import { Authenticator, type AuthenticatorComponents } from './authenticator.ts';
import {
  InstanceOutputs,
  type InstanceOutputsComponents,
  type OutputHooks,
} from './instance-outputs.ts';
import type { ChangedView, OrchestratorDriver } from './orchestrator-driver.ts';
import {
  RequestChecker,
  type RequestCheckerComponents,
  type RequestHooks,
} from './request-checker.ts';

interface StatusViewComponents {
  readonly driver: OrchestratorDriver;
  /** Null for a root. */
  readonly parentUrl: () => string | null;
  /** Null if the orchestrator does not know its replicas. */
  readonly group: (() => GroupView) | null;
}

export interface BackendComponents
  extends Omit<RequestCheckerComponents, 'children' | 'clock' | 'driver'>,
    Pick<AuthenticatorComponents, 'oidcUserOf' | 'verifySiteToken'>,
    InstanceOutputsComponents,
    StatusViewComponents,
    VolumeDeletionComponents {
  readonly hooks: readonly (OutputHooks & RequestHooks)[];
  readonly dialChild: (child: string) => Promise<Duplex>;
  readonly recordAction: (action: RecordedAction, sender: Sender) => Promise<void>;
  readonly metrics: (withServices: boolean) => Promise<string>;
  /** The positions of users, or null if the operator did not provide a file with them. */
  readonly positions: UserPositions | null;
  readonly policyModule?: PolicyModule | null;
}

export interface BackendInit {
  readonly software: string;
  readonly startedAtMs: number;
  /** The name of the node in this process, or null if there is none. */
  readonly localNode: string | null;
}

export class OrchestratorBackend {
  readonly deletions: VolumeDeletions;
  readonly #components: BackendComponents;
  readonly #init: BackendInit;
  readonly #checker: RequestChecker;
  readonly #authenticator: Authenticator;
  readonly #outputs: InstanceOutputs;

  constructor(components: BackendComponents, init: BackendInit) {
    this.#components = components;
    this.deletions = new VolumeDeletions(components, (child) => {
      const view = this.child(child);
      return view !== null && isConnected(view);
    });
    this.#init = init;
    this.#authenticator = new Authenticator(components);
    this.#outputs = new InstanceOutputs(components);
    this.#checker = new RequestChecker(
      { ...components, children: () => this.children() },
      init.localNode,
    );
  }

  status(): StatusView {
    return statusView(this.#components, this.#init, this.children(), this.services());
  }

  resources(kind: ResourceKind): readonly ResourceView[] {
    return kind.views(this.#context());
  }

  resource(kind: ResourceKind, name: string): ResourceView | null {
    return kind.view(name, this.#context());
  }

  seal(kind: ResourceKind, declaration: Declaration, isRenewed: (key: string) => boolean) {
    const spec = this.#state.resource(kind.kind, declaration.name)?.spec;
    return kind.seal?.(declaration, this.#cipher(), { spec, isRenewed }) ?? declaration;
  }

  unseal(kind: ResourceKind, name: string): CurrentDeclaration {
    return readDeclaration(this.#state, kind, name, () => this.#cipher());
  }

  siteSettings(paths: readonly string[]): SiteSettings {
    return settingsOfSites(this.#state, paths);
  }

  #cipher(): SecretCipher {
    const cipher = this.#components.cipher();
    if (cipher === null)
      throw new CodedError('unavailable', 'this replica cannot seal secrets yet');
    return cipher;
  }

  preview(kind: ResourceKind, declaration: Declaration): unknown {
    return kind.preview ? kind.preview(declaration, this.#context()) : declaration.spec;
  }

  services(): readonly ServiceView[] {
    return [...this.#state.services.values()].map((service) =>
      serviceView(service, this.#context()),
    );
  }

  service(name: string): ServiceView | null {
    const service = this.#state.services.get(name);
    return service ? serviceView(service, this.#context()) : null;
  }

  serviceKeys(name: string): readonly string[] {
    const own = this.#state.services.get(name)?.service === name ? [name] : [];
    return [...own, ...this.#state.servicesOfParent(name).map(({ key }) => key)];
  }

  applicationKeys(name: string): readonly string[] {
    return findApplicationKeys(this.#state, name);
  }

  versions(name: string): readonly VersionView[] | null {
    const service = this.#state.services.get(name);
    const { clock, driver } = this.#components;
    return service ? versionViews(service, driver.core.viewContext(clock.nowMs())) : null;
  }

  usersOf(service: string): ServiceUsersView | null {
    const { clock, driver } = this.#components;
    return driver.core.usersOf(service, clock.nowMs());
  }

  directory(service: string): ServiceDirectory | null {
    const { clock, driver } = this.#components;
    return driver.core.directoryOf(service, clock.nowMs());
  }

  resolve(service: string, user: string): ChosenInstance {
    const directory = this.directory(service);
    if (directory === null) throw new CodedError('not_found', `service ${service}`);
    const chosen = chooseDestination(directory, locateUser(user, this.#components.positions));
    if (chosen === null) {
      const reason = this.service(service)?.reason;
      const why = reason ? ` (${reason})` : '';
      throw new CodedError(
        'conflict',
        `service ${service} has no ready instance with a port${why}`,
      );
    }
    const { instance, address, port } = chosen.destination;
    return { instance, address, port, why: chosen.why };
  }

  readonly names = (list: LongList) => listedNames(this.#state, list);

  instances(): readonly InstanceView[] {
    const context = this.#context();
    return [...this.#state.instances.values()].map((instance) => instanceView(instance, context));
  }

  instance(id: string): InstanceView | null {
    const instance = this.#state.instances.get(id);
    return instance ? instanceView(instance, this.#context()) : null;
  }

  children(): readonly ChildView[] {
    const context = this.#context();
    return [...this.#state.children.keys()].map((name) => childView(name, context));
  }

  child(name: string): ChildView | null {
    return this.#state.children.has(name) ? childView(name, this.#context()) : null;
  }

  usageOf(node: string): NodeUsageView {
    const { nowMs, uses } = this.#context();
    return uses.view(node, nowMs);
  }

  readingsOf(subject: ReadingSubject): ReadingsView {
    const { nowMs, readings } = this.#context();
    return readings.view(subject, nowMs);
  }

  tokens(): readonly TokenView[] {
    return this.#authenticator.tokens();
  }

  previewRevocation(request: RevocationRequest): Result<RequestOutcome, RequestRefusal> {
    return previewRevocation(this.#state, request, this.#components.clock.nowMs());
  }

  volumes(): readonly VolumeView[] {
    return volumeViews(this.#state, this.#components.driver.core.referenceMs);
  }

  deleteVolume(...deletion: Parameters<VolumeDeletions['delete']>) {
    return this.deletions.delete(...deletion);
  }

  events(afterSequence: number): readonly EventView[] {
    return this.#components.driver.core.eventsAfter(afterSequence);
  }

  decisions(limit: number, after?: number): readonly DecisionRecord[] {
    return this.#state.decisions.list(limit, after);
  }

  decision(number: number): DecisionRecord | null {
    return this.#state.decisions.record(number) ?? null;
  }

  verifyDecisions(): ChainVerdict {
    return this.#state.decisions.verify(this.#state.firstEpoch);
  }

  recordAction(action: RecordedAction, sender: Sender): Promise<void> {
    return this.#components.recordAction(action, sender);
  }

  readonly audit = {
    list: (filter: AuditFilter) => this.#state.audit.list(filter),
    verify: () => this.#state.audit.verify(this.#state.firstEpoch),
  };

  async planRebalance(request: RebalanceRequest): Promise<Result<RebalancePlan, RequestRefusal>> {
    const { clock, driver, policyModule = null } = this.#components;
    const { makeRebalancePlan } = await import('../../services/scheduling/node/rebalance.ts');
    return makeRebalancePlan({ clock, core: driver.core, policyModule }, request);
  }

  subscribe(listener: (change: ViewChange) => void): () => void {
    return this.#components.driver.watch({
      changed: (changes) => {
        for (const change of changes) {
          const shown = this.#changeOf(change);
          if (shown) listener(shown);
        }
      },
      happened: (view) => listener({ kind: 'event', name: String(view.sequence), view }),
    });
  }

  async previewChange(query: ChangeQuery): Promise<PreviewedChange> {
    return new ChangeChecker(this.#components).preview(query);
  }

  async submitChange(
    query: ChangeQuery,
    idempotencyKey?: string,
    sender?: Sender,
    rights?: SenderRights,
  ) {
    // After its commit, the same change could fail its trial.
    const known = idempotencyKey && this.#state.remembered.get(idempotencyKey);
    if (known) return known;
    return new ChangeChecker(this.#components).submit(query, (request, part) => {
      const key =
        part === undefined ? idempotencyKey : idempotencyKey && `${idempotencyKey}/${part}`;
      return this.#components.driver.submit(request, key, sender, rights);
    });
  }

  async submit(
    request: ClientRequest,
    idempotencyKey?: string,
    sender?: Sender,
    rights?: SenderRights,
  ): Promise<Result<RequestOutcome, RequestRefusal>> {
    const answer = this.#checker.precheck(request);
    if (answer) return answer;
    const prepared = await this.#checker.prepare(request);
    if (!prepared.ok) return prepared;
    return this.#components.driver.submit(
      this.#withoutMove(prepared.value),
      idempotencyKey,
      sender,
      rights,
    );
  }

  /**
   * If the instance already runs on the target node in a cluster, rewrites the request to name only
   * the cluster, so that the instance stays. The log does not contain the nodes of a cluster, so
   * this cannot be decided later.
   */
  #withoutMove(request: ClientRequest): ClientRequest {
    if (request.type !== 'migrateInstance' || request.node === undefined) return request;
    const { child = null, node = '' } = this.instance(request.instance) ?? {};
    const isThere = node !== child && node === `${request.cluster ?? child}/${request.node}`;
    return isThere ? { ...request, cluster: child ?? undefined, node: undefined } : request;
  }

  instanceLogs(...query: Parameters<InstanceOutputs['read']>): Promise<Readable> {
    return this.#outputs.read(...query);
  }

  async dialChild(child: string): Promise<Duplex> {
    const view = this.child(child);
    if (!view) throw new CodedError('not_found', `site ${child}`);
    if (!isConnected(view)) throw new CodedError('unavailable', `${child} is not connected`);
    return this.#components.dialChild(child);
  }

  authenticate(tokenText: string, address?: string): Result<Principal, RequestRefusal> {
    return this.#authenticator.authenticate(tokenText, address);
  }

  principalOf(identity: Identity): Principal {
    return this.#authenticator.principalOf(identity);
  }

  refuseEscalation(principal: Principal, request: ClientRequest): RequestRefusal | null {
    return this.#authenticator.refuseEscalation(principal, request);
  }

  rateLimitOf = (namespace: string) => rateLimitOf(this.#state, namespace);

  metrics(withServices: boolean): Promise<string> {
    return this.#components.metrics(withServices);
  }

  get #state() {
    return this.#components.driver.core.state;
  }

  #context() {
    return this.#components.driver.core.viewContext(this.#components.clock.nowMs());
  }

  /**
   * Converts a changed view into a change for watching clients. Returns null for views that only
   * features watch, such as runs: many can finish at once, so clients wait for individual ones
   * instead.
   */
  #changeOf({ kind, name }: ChangedView): ViewChange | null {
    if (kind === 'resource') {
      const [written = '', ...path] = name.split('/');
      const resource = path.join('/');
      const known = must(kindNamed(written), `a kind ${written}`);
      const view = this.resource(known, resource);
      return { kind, resource: known.singular, name: resource, view };
    }
    if (kind === 'service') return { kind, name, view: this.service(name) };
    if (kind === 'instance') return { kind, name, view: this.instance(name) };
    return kind === 'child' ? { kind, name, view: this.child(name) } : null;
  }
}

/** Summarises an orchestrator, its children and its services, for `tendril status`. */
function statusView(
  components: StatusViewComponents,
  { software, startedAtMs }: Pick<StatusView, 'software' | 'startedAtMs'>,
  children: readonly ChildView[],
  services: readonly ServiceView[],
): StatusView {
  const { driver } = components;
  const { state } = driver.core;
  const ofKind = (kind: ChildView['kind']) => {
    const all = children.filter((child) => child.kind === kind);
    return {
      known: all.length,
      connected: all.filter((child) => child.lastHeardMs !== null && isConnected(child)).length,
    };
  };
  const wanted = services.reduce((sum, service) => sum + service.wanted, 0);
  const running = services.reduce((sum, service) => sum + service.running, 0);
  const parentUrl = components.parentUrl();
  return {
    name: state.name,
    level: parentUrl === null ? 'root' : 'cluster',
    epoch: state.epoch,
    software,
    startedAtMs,
    parent:
      parentUrl === null
        ? null
        : {
            url: parentUrl,
            connected: driver.parentConnected,
            sinceMs: driver.parentSinceMs,
            problem: driver.parentProblem,
          },
    nodes: ofKind('node'),
    clusters: ofKind('cluster'),
    services: services.filter(({ phase }) => phase !== 'TERMINATED').length,
    instances: {
      wanted,
      running,
      waiting: [...state.instances.values()].filter((instance) => instance.child === null).length,
    },
    notices: noticesOf(services),
    log: driver.core.logPosition,
    group: components.group?.() ?? null,
  };
}
