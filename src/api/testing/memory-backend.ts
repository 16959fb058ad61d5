/** A backend in memory that applies requests at once, to test the API. */

import type { Duplex, Readable } from 'node:stream';
import { answerOf, NOT_TRIED } from '../../changes/core/apply-change.ts';
import type { ChangeQuery, PreviewedChange } from '../../changes/core/change.ts';
import { type CurrentDeclaration, readDeclaration } from '../../changes/core/keys.ts';
import { AccessIndex } from '../../core/access/access-index.ts';
import { type Identity, type Principal, principalOfRole } from '../../core/access/principal.ts';
import { must } from '../../core/base/assert.ts';
import { splitServiceKey } from '../../core/base/parent-key.ts';
import { ok, type Result, refused } from '../../core/base/result.ts';
import { textHash } from '../../core/base/text-hash.ts';
import type { Declaration, ResourceKind } from '../../core/kinds/kind.ts';
import { rateLimitOf } from '../../core/kinds/namespace/rules.ts';
import { kindNamed } from '../../core/kinds/registry.ts';
import { serviceKind } from '../../core/kinds/service/kind.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { NodeUsageView } from '../../core/model/messages/node-use.ts';
import type {
  ClientRequest,
  RequestOutcome,
  RequestRefusal,
  RevocationRequest,
} from '../../core/model/requests.ts';
import { replicasOf } from '../../core/model/spec/replica-count.ts';
import type { SecretCipher } from '../../core/model/spec/secrets.ts';
import type { ServiceDirectory } from '../../core/model/spec/self-organising.ts';
import { changeOf } from '../../core/model/spec/spec-change.ts';
import type { RecordedAction, Sender } from '../../core/model/views/audit.ts';
import type { ChainVerdict, DecisionRecord } from '../../core/model/views/decisions.ts';
import type { RebalancePlan } from '../../core/model/views/rebalance.ts';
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
import { refuseEscalation } from '../../core/orchestrator/access/escalation.ts';
import { previewRevocation } from '../../core/orchestrator/access/revoke.ts';
import { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import { apply } from '../../core/orchestrator/state/apply.ts';
import { testInit } from '../../core/orchestrator/testing/init.ts';
import { ObjectTable } from '../../features/artifacts/core/object-table.ts';
import { customKindHooks } from '../../features/custom-kinds/node/replica.ts';
import { Formations } from '../../features/micro-clouds/core/orchestrator/formations.ts';
import { operationView } from '../../features/micro-clouds/core/orchestrator/operation-view.ts';
import type { PoolNode } from '../../features/micro-clouds/core/pool.ts';
import { taskLimits } from '../../features/tasks/core/limits.ts';
import type { RunSelection } from '../../features/tasks/core/run-view.ts';
import { runViews } from '../../features/tasks/core/run-views.ts';
import { TaskQueue } from '../../features/tasks/core/task-queue.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import { findApplicationKeys } from '../../services/applications/core/records.ts';
import type { SiteView } from '../../services/sites/core/schema.ts';
import type { SiteSettings } from '../../services/values/core/schema.ts';
import { settingsOfSites } from '../../services/values/core/site-inputs.ts';
import type { Backend } from '../backend.ts';

type Outcome = Result<RequestOutcome, RequestRefusal>;

export const ADMIN = 'admin-token';
export const VIEWER = 'viewer-token';
export const WORKER = 'worker-token';

/** Seals nothing, so a test finds a value that the API shows. */
const READABLE: SecretCipher = {
  seal: (text) => text,
  open: (text) => text,
  digest: (text) => String(textHash([text])),
};

const NO_USAGE = { lastReadingMs: null, retentionMs: 86_400_000, use: null };

export class MemoryBackend implements Backend {
  readonly #services = new Map<string, ServiceView>();
  readonly #instances = new Map<string, InstanceView>();
  readonly #children = new Map<string, ChildView>();
  readonly #sites = new Map<string, SiteView>();
  readonly #tokens = new Map<string, TokenView>();
  readonly #core = new Orchestrator(testInit());
  readonly #events: EventView[] = [];
  readonly #listeners = new Set<(change: ViewChange) => void>();
  readonly #answered = new Map<string, Outcome>();
  /** By token. */
  readonly principals = new Map([
    [ADMIN, principalOfRole('token admin', 'admin')],
    [VIEWER, principalOfRole('token viewer', 'viewer')],
  ]);
  access = new AccessIndex([]);
  /** By cluster: opens a connection to its API. */
  readonly dialling = new Map<string, () => Promise<Duplex>>();
  /** By instance: its output. */
  readonly logs = new Map<string, (options: LogQuery) => Readable>();
  readonly records: DecisionRecord[] = [];
  readonly keptVolumes: VolumeView[] = [];
  readonly freeNodes: PoolNode[] = [];
  /** By service. */
  readonly directories = new Map<string, ServiceDirectory>();
  /** By node. */
  readonly usages = new Map<string, NodeUsageView>();
  /** Of every service. */
  versionsOfServices: readonly VersionView[] = [];
  verdict: ChainVerdict = {
    ok: true,
    records: 0,
    anchor: { number: 0, hash: '00' },
    tip: { number: 0, hash: '00' },
    problem: null,
  };
  /** All writes in order. */
  readonly submitted: ClientRequest[] = [];

  get listeners(): number {
    return this.#listeners.size;
  }

  status(): StatusView {
    return {
      name: 'root',
      level: 'root',
      epoch: 'e1',
      software: '0.1.0',
      startedAtMs: 0,
      parent: null,
      nodes: { known: this.#children.size, connected: this.#children.size },
      clusters: { known: 0, connected: 0 },
      services: this.#services.size,
      instances: { wanted: 0, running: this.#instances.size, waiting: 0 },
      log: { index: this.submitted.length, snapshotIndex: 0 },
      group: null,
    };
  }

  /** Services are stored as views. Other kinds use the rules of the core. */
  resources(kind: ResourceKind): readonly ResourceView[] {
    if (kind.singular === 'site' && this.#sites.size > 0) return [...this.#sites.values()];
    return kind === serviceKind ? this.services() : kind.views(this.#core.viewContext(0));
  }

  resource(kind: ResourceKind, name: string): ResourceView | null {
    if (kind.singular === 'site' && this.#sites.size > 0) return this.#sites.get(name) ?? null;
    return kind === serviceKind ? this.service(name) : kind.view(name, this.#core.viewContext(0));
  }

  seal(kind: ResourceKind, declaration: Declaration, isRenewed: (key: string) => boolean) {
    const spec = this.#core.state.resource(kind.kind, declaration.name)?.spec;
    return kind.seal?.(declaration, READABLE, { spec, isRenewed }) ?? declaration;
  }

  unseal(kind: ResourceKind, name: string): CurrentDeclaration {
    return readDeclaration(this.#core.state, kind, name, () => READABLE);
  }

  siteSettings(paths: readonly string[]): SiteSettings {
    return settingsOfSites(this.#core.state, paths);
  }

  preview(kind: ResourceKind, declaration: Declaration): unknown {
    return kind.preview?.(declaration, this.#core.viewContext(0)) ?? declaration.spec;
  }

  /** Knows only that a new program restarts the instances of a service. */
  async previewChange({ parts }: ChangeQuery): Promise<PreviewedChange> {
    const applied = parts.map((part) => (part.type === 'applyService' ? [part] : []));
    const effects = applied.flat().flatMap(({ name, spec }) => {
      const service = this.service(name);
      const action = service && changeOf(service.spec, spec) === 'instances' ? 'restart' : 'stay';
      const own = this.instances().filter((instance) => instance.service === name);
      return own.map(({ id }) => ({ service: name, action, site: 'root', instance: id }) as const);
    });
    const services = applied.map((own) => new Set(own.map(({ name }) => name)));
    return { results: parts.map(() => NOT_TRIED), services, effects, harms: [], basis: '' };
  }

  async submitChange({ beforePart, parts }: ChangeQuery, key?: string): Promise<Outcome> {
    const results: Outcome[] = [];
    for (const [at, part] of parts.entries()) {
      beforePart?.(at, this.#core.viewContext(0), this.#core.state);
      const context = { state: this.#core.state, isDryRun: false };
      const checked = await customKindHooks.prepareRequest(part, context);
      results.push(checked.ok ? await this.submit(checked.value, key && `${key}/${at}`) : checked);
    }
    return answerOf(results);
  }

  services = () => [...this.#services.values()];
  service = (name: string) => this.#services.get(name) ?? null;
  serviceKeys = (name: string) =>
    this.services().flatMap((view) => (splitServiceKey(view.name).name === name ? view.name : []));
  applicationKeys = (name: string) => findApplicationKeys(this.#core.state, name);
  names: Backend['names'] = (list) => {
    if (list.of === 'services') return this.services().map(({ name }) => name);
    if (list.of === 'children')
      return this.children().flatMap(({ kind, name }) =>
        (list.kind ?? kind) === kind ? name : [],
      );
    return this.instances().flatMap(({ id, service }) =>
      (list.service ?? service) === service ? id : [],
    );
  };
  instances = () => [...this.#instances.values()];
  instance = (id: string) => this.#instances.get(id) ?? null;
  children = () => [...this.#children.values()];
  child = (name: string) => this.#children.get(name) ?? null;
  usageOf = (node: string) => this.usages.get(node) ?? { ...NO_USAGE, name: node };
  readingsOf: Backend['readingsOf'] = (subject) =>
    this.#core.viewContext(0).readings.view(subject, 0);
  operations = () => [...this.#core.state.part(Formations).operations.values()].map(operationView);
  pool = () => this.freeNodes;
  tokens = () => [...this.#tokens.values()];
  previewRevocation = (request: RevocationRequest) =>
    previewRevocation(this.#core.state, request, 0);
  runs = (selection: RunSelection) => runViews(this.#core.state.part(TaskQueue), selection);
  run = (id: string) =>
    this.runs({ limit: taskLimits.taskRuns }).find((run) => run.id === id) ?? null;
  get objects() {
    return this.#core.state.part(ObjectTable);
  }
  runEnds = async () => undefined;
  events = (afterSequence: number) =>
    this.#events.filter((event) => event.sequence > afterSequence);

  decisions = (limit: number, after?: number) =>
    after === undefined
      ? this.records.slice(-limit)
      : this.records.filter(({ number }) => number > after).slice(0, limit);
  decision = (wanted: number) => this.records.find(({ number }) => number === wanted) ?? null;
  rateLimitOf = (namespace: string) => rateLimitOf(this.#core.state, namespace);
  verifyDecisions = () => this.verdict;
  readonly recorded: (RecordedAction & { readonly by: string })[] = [];
  recordAction = async (action: RecordedAction, { name }: Sender) =>
    void this.recorded.push({ ...action, by: name });
  audit = { list: () => [], verify: () => this.#core.state.audit.verify('') };
  rebalancePlan: RebalancePlan = { moves: [], skipped: [], end: 'balanced' };
  planRebalance = async () => ok(this.rebalancePlan);

  subscribe(listener: (change: ViewChange) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  addService(view: ServiceView): void {
    this.#services.set(view.name, view);
  }

  putInstance(
    id: string,
    service: string,
    assignment?: string,
    more: Partial<InstanceView> = {},
  ): void {
    const view: InstanceView = {
      id,
      service,
      assignment,
      generation: 1,
      state: 'RUNNING',
      ready: true,
      reason: '',
      child: 'n1',
      node: 'n1',
      endpoints: [],
      restarts: 0,
      exitCode: null,
      createdAtMs: 0,
      sinceMs: 0,
      replaces: null,
      refusals: [],
      ...more,
    };
    this.#instances.set(id, view);
    this.#tell({ kind: 'instance', name: id, view });
  }

  putChild(
    name: string,
    kind: ChildView['kind'],
    state: ChildView['state'] = 'ready',
    use?: ChildView['use'],
  ): void {
    const view: ChildView = {
      name,
      kind,
      state,
      software: '0.1.0',
      registeredAtMs: 0,
      lastHeardMs: 0,
      instances: 0,
      summary: null,
      ...(use && { use }),
    };
    this.#children.set(name, view);
    this.#tell({ kind: 'child', name, view });
  }

  /** After the first call, only the sites that were put exist. */
  putSite(view: SiteView): void {
    this.#sites.set(view.name, view);
    this.#tell({ kind: 'resource', resource: 'site', name: view.name, view });
  }

  putEvent(message: string, subject = 'orchestrator'): void {
    const sequence = this.#events.length + 1;
    const view: EventView = {
      sequence,
      atMs: sequence,
      level: 'info',
      subject,
      message,
    };
    this.#events.push(view);
    this.#tell({ kind: 'event', name: String(sequence), view });
  }

  directory = (service: string) => this.directories.get(service) ?? null;

  resolve(service: string, user: string): ChosenInstance {
    const [place] = this.directory(service)?.destinations ?? [];
    if (!place) throw new CodedError('not_found', `service ${service}`);
    const { instance, address, port } = place;
    return { instance, address, port, why: `the first, for ${user}` };
  }

  usersOf = () => null;

  versions(name: string): readonly VersionView[] | null {
    return this.service(name) === null ? null : this.versionsOfServices;
  }

  submit(request: ClientRequest, idempotencyKey?: string): Promise<Outcome> {
    const before = idempotencyKey === undefined ? undefined : this.#answered.get(idempotencyKey);
    if (before) return Promise.resolve(before);
    this.submitted.push(request);
    const outcome = this.#apply(request);
    if (idempotencyKey !== undefined) this.#answered.set(idempotencyKey, outcome);
    return Promise.resolve(outcome);
  }

  #applyToCore(request: ClientRequest & { readonly name: string }, kindName: string): Outcome {
    const command = { type: 'request', request } as const;
    const { answer } = apply(this.#core.state, { atMs: 0, command });
    const kind = must(kindNamed(kindName), `a kind ${kindName}`);
    const { name } = request;
    const view = this.resource(kind, name);
    this.#tell({ kind: 'resource', resource: kind.singular, name, view });
    return must(answer, 'an answer');
  }

  #apply(request: ClientRequest): Outcome {
    switch (request.type) {
      case 'applyService': {
        const { name, labels, spec } = request;
        const old = this.service(name);
        if (old !== null && JSON.stringify(old.spec) === JSON.stringify(spec))
          return ok({ effect: 'unchanged', name });
        const view: ServiceView = {
          name,
          labels,
          spec,
          owner: 'user',
          generation: (old?.generation ?? 0) + 1,
          phase: 'REQUESTED',
          reason: '',
          wanted: replicasOf(spec),
          running: 0,
          failedUpdate: null,
          isCanaryReady: false,
          createdAtMs: 0,
          updatedAtMs: 0,
        };
        this.#services.set(name, view);
        this.#tell({ kind: 'service', name, view });
        return ok({ effect: old === null ? 'created' : 'changed', name });
      }
      case 'applyResource':
      case 'deleteResource':
      case 'writeStatus':
        return this.#applyToCore(request, request.kind);
      case 'applyApplication':
      case 'rollbackApplication':
      case 'deleteApplication':
      case 'restartApplication':
      case 'stopApplication':
      case 'storeSitePatches':
      case 'startApplication':
        return this.#applyToCore(request, 'Application');
      case 'deleteService':
        if (!this.#services.delete(request.name)) return missing(`service ${request.name}`);
        this.#tell({ kind: 'service', name: request.name, view: null });
        return ok({ effect: 'deleted', name: request.name });
      case 'scaleService': {
        const service = this.service(request.name);
        if (service === null) return missing(`service ${request.name}`);
        const { name, labels, spec } = service;
        return this.#apply({
          type: 'applyService',
          name,
          labels,
          spec: { ...spec, replicas: request.replicas },
        });
      }
      case 'applyChange':
      case 'approveMachine':
      case 'referMachine':
      case 'claimSerial':
      case 'recordMachine':
      case 'registerPair':
      case 'grantPair':
      case 'forceTakeover':
      case 'recordPair':
      case 'configureBackup':
      case 'downloadBackup':
      case 'recordBackupRun':
      case 'recordGitSync':
      case 'storeAcmeAccount':
      case 'advanceCertificateOrder':
      case 'recordCertificateRevocation':
      case 'renewCertificate':
      case 'admitUnknownMember':
      case 'acceptRestore':
        return changed('root');
      case 'wakeService':
      case 'rollbackService':
      case 'restartService':
      case 'stopService':
      case 'startService':
      case 'steerRollout':
      case 'pinSite':
      case 'unpinSite':
        return this.service(request.name)
          ? changed(request.name)
          : missing(`service ${request.name}`);
      case 'unlockVolumes':
      case 'migrateInstance':
        return this.instance(request.instance)
          ? changed(request.instance)
          : missing(`instance ${request.instance}`);
      case 'promoteTopology':
      case 'revertTopology':
      case 'orphanTopology':
      case 'dissolveTopology':
        return missing(`topology ${request.name}`);
      case 'foundCluster':
      case 'reportFormationProblem':
        return missing(`a formation with ${request.node}`);
      case 'cordonChild':
      case 'drainChild': {
        const child = this.child(request.child);
        if (child === null) return missing(`node ${request.child}`);
        const off = request.type === 'cordonChild' ? request.cordoned : request.draining;
        this.putChild(
          child.name,
          child.kind,
          off ? (request.type === 'cordonChild' ? 'cordoned' : 'draining') : 'ready',
        );
        return changed(child.name);
      }
      case 'revokeSite':
      case 'setNodeLink':
      case 'setReportInterval':
        return this.child(request.child)
          ? changed(request.child)
          : missing(`node ${request.child}`);
      case 'labelNode':
        return this.child(request.node) ? changed(request.node) : missing(`node ${request.node}`);
      case 'removeChild':
        return this.#children.delete(request.child)
          ? ok({ effect: 'deleted', name: request.child })
          : missing(request.child);
      case 'createToken': {
        const { id, name, role, expiresAtMs, uses } = request;
        this.#tokens.set(id, {
          id,
          role,
          ...(name !== undefined && { name }),
          createdAtMs: 0,
          expiresAtMs,
          usesLeft: uses,
        });
        return ok({ effect: 'created', name: id });
      }
      case 'revokeUser':
        return missing(`user ${request.name}`);
      case 'revokeToken':
        return this.#tokens.delete(request.id)
          ? ok({ effect: 'deleted', name: request.id })
          : missing(`token ${request.id}`);
      case 'registerChild':
        this.putChild(request.name, request.kind);
        return ok({ effect: 'created', name: request.name });
      case 'setObjects':
      case 'deleteObjects':
      case 'applyTopologies':
      case 'submitRuns':
      case 'recordAction':
      case 'expectRestart':
      case 'beginVolumeDeletion':
      case 'deleteVolume':
      case 'acceptVolumeLoss':
      case 'adoptVolume':
      case 'advanceVolumeMove':
      case 'forgetMovedCopy':
      case 'accessVolumes':
      case 'noteCopy':
      case 'rotateAuthority':
      case 'approveMembers':
      case 'confirmKey':
      case 'shareParentIdentity':
      case 'putInstallPackage':
      case 'tagImage':
      case 'noteDownloadedImage':
      case 'removeUnusedImages':
      case 'storeImagePlatform':
      case 'deleteImage':
      case 'cancelRun': {
        const command = { type: 'request', request } as const;
        return must(apply(this.#core.state, { atMs: 0, command }).answer, 'an answer');
      }
      case 'registerReplica':
        return ok({ effect: 'created', name: request.name });
      case 'setReplicaRole':
        return changed(request.name);
      case 'moveReplica':
        return changed(request.id);
    }
  }

  volumes = () => this.keptVolumes;

  async deleteVolume(
    ...[owner, volume, , , child]: Parameters<Backend['deleteVolume']>
  ): Promise<RequestOutcome> {
    const name = `${owner}/${volume}`;
    const at = this.keptVolumes.findIndex(
      (one) => one.name === name && one.child === (child ?? one.child),
    );
    if (at < 0) throw new CodedError('not_found', `volume ${name}`);
    this.keptVolumes.splice(at, 1);
    return { effect: 'deleted', name };
  }

  instanceLogs(id: string, options: LogQuery): Promise<Readable> {
    const logs = this.logs.get(id);
    return logs
      ? Promise.resolve(logs(options))
      : Promise.reject(new CodedError('not_found', `instance ${id}`));
  }

  dialChild(child: string): Promise<Duplex> {
    const dial = this.dialling.get(child);
    return dial
      ? dial()
      : Promise.reject(new CodedError('unreachable', `cluster ${child} has no link`));
  }

  authenticate(tokenText: string): Result<Principal, RequestRefusal> {
    const principal = this.principals.get(tokenText);
    const code = tokenText === WORKER ? 'forbidden' : 'token_unknown';
    return principal ? ok(principal) : refused({ code, what: '', details: [] });
  }

  principalOf = (identity: Identity) => this.access.principalOf(identity);
  refuseEscalation = (principal: Principal, request: ClientRequest) =>
    refuseEscalation(this.#core.state, principal, request);
  metrics = async () => 'tendril_services 0\n';

  #tell(change: ViewChange): void {
    for (const listener of this.#listeners) listener(change);
  }
}

function changed(name: string): Outcome {
  return ok({ effect: 'changed', name });
}

function missing(what: string): Outcome {
  return refused({ code: 'not_found', what, details: [] });
}
