/**
 * The replicated state of an orchestrator. It is the same on every replica, and only apply.ts
 * changes it, one entry of the log at a time. What children report is kept in observations.ts and
 * never written to the log.
 *
 * Invariants (`assertState` checks them in simulation):
 *  - state/service-exists: The service of every instance exists, and has the spec of its
 *    generation. If the service is the parent's, the instance's assignment exists too.
 *  - state/child-index: An instance that is assigned to a child is in the index of that child, and
 *    the child exists.
 *  - state/unique-versions: `since` and `revised` of an assigned instance lie in (0, version of its
 *    child]. Each version is used once.
 *  - state/unique-instance-numbers: The number of an instance is never used again. So an old
 *    instance on a node that returns after months is never taken for a new one.
 *  - state/moving-index: `moving` contains exactly the instances that have a move.
 *  - state/exclusive-volumes: Two instances of a service never have the same volumes: a node has at
 *    most one instance of a service with volumes.
 */

import { DataTable, type StoredData } from '../../../data/core/data-table.ts';
import { assertVolumes } from '../../../data/core/volumes.ts';
import { FEATURE_QUERIES, FEATURE_STATE } from '../../../features/state.ts';
import {
  DecisionChain,
  type StoredChain,
} from '../../../services/scheduling/core/decision-chain.ts';
import { AccessTable } from '../../access/access-table.ts';
import { assert, must } from '../../base/assert.ts';
import { addTo, removeFrom } from '../../base/collections/set-index.ts';
import { SharedTexts } from '../../base/collections/shared-texts.ts';
import { assignmentIdOf } from '../../base/ids.ts';
import { convertLazily } from '../../base/json-texts.ts';
import { namespaceOfService } from '../../base/parent-key.ts';
import type { AccessEntry } from '../../model/access.ts';
import type { EndedKey, FormerIssuer, TokenRecord } from '../../model/messages/membership.ts';
import type { NodeContents } from '../../model/messages/node-contents.ts';
import type { PublishedPort } from '../../model/messages/publication.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { ReplicaRecord } from '../../model/views/replicas.ts';
import { AuditTrail, type StoredAudit } from '../audit/audit-trail.ts';
import type { PartialEntry } from './entry-parts.ts';
import type { Hash } from './hash-chain.ts';
import type { OpenTrace } from './open-traces.ts';
import type { StateQueries } from './queries.ts';
import { QueryCache } from './query-cache.ts';
import {
  type AssignmentRecord,
  assignedVersion,
  type ChildState,
  type InstanceRecord,
  nameWithOwner,
  type ParentVersion,
  type RememberedRequest,
  type ResourceRecord,
  type ServiceRecord,
} from './records.ts';
import { readService, type StoredService, writeService } from './stored-services.ts';

/** The part of the replicated state that belongs to one feature. */
export interface StatePart {
  /** Set if the part has specs or configs, whose long texts a snapshot stores once. */
  readonly sharesTexts?: true;
  toJSON(): unknown;
  /** Replaces the contents with a result of `toJSON`. Undefined empties the part. */
  restore(stored: unknown): void;
  /**
   * Skips `count` ids or versions after a recovery, because the lost log may already have used
   * them.
   */
  skipNumbers?(count: number): void;
  /** Drops what a deleted namespace leaves behind, so that a new one cannot inherit it. */
  removeNamespace?(namespace: string): void;
  /** Checks the part's invariants, in simulations and tests. */
  assert?(): void;
}

export type StatePartClass<Part extends StatePart = StatePart> = new (init: {
  readonly hash: Hash;
}) => Part;

/** The replicated state of an orchestrator as JSON, in snapshots. */
interface StoredState {
  epoch: string;
  firstEpoch: string;
  name: string;
  createdAtMs: number;
  lastDatedMs?: number | undefined;
  nextNumber: number;
  changeCount?: number;
  upstream: ParentVersion | null;
  parentUrls: readonly string[];
  partialEntry?: PartialEntry | undefined;
  parentImageRetentionMs: number | null;
  services: StoredService[];
  resources: ResourceRecord[];
  parentContents: NodeContents[];
  parentPublished: readonly PublishedPort[];
  removedSites?: readonly { readonly name: string; readonly wasFormed: boolean }[] | undefined;
  parentAccess: AccessEntry[];
  /** The state of each feature, keyed by its name in `src/features/state.ts`. */
  features: Record<string, unknown>;
  instances: InstanceRecord[];
  children: ChildState[];
  tokens: TokenRecord[];
  formerIssuers?: readonly FormerIssuer[] | undefined;
  revocations?: readonly string[];
  endedKeys?: readonly EndedKey[];
  replicas: ReplicaRecord[];
  remembered: [string, RememberedRequest['answer']][];
  traces?: [string, OpenTrace][];
  data: StoredData;
  decisions: StoredChain;
  audit: StoredAudit;
  /** By digest: the long texts of services, resources and parts with `sharesTexts`. */
  texts?: [string, string][];
}

export class OrchestratorState {
  /**
   * Identifies this history of the state, and changes when the state starts from scratch. A child
   * with a different epoch is sent its whole desired state. Empty until the state is initialised.
   */
  epoch = '';
  /** The first epoch. The chain of decision records begins with it. */
  firstEpoch = '';
  name = '';
  createdAtMs = 0;
  /** The time of the last entry that was proposed with a clock that had been set. */
  lastDatedMs: number | undefined;
  /** The number of the next instance. */
  nextNumber = 1;
  /** Counts what users have changed, so that the trial of a change can tell if it still holds. */
  changeCount = 0;
  /** The version of the last desired state received from the parent. */
  upstream: ParentVersion | null = null;
  /**
   * The URLs of the parent's replicas. They are replicated, because only one replica has the link
   * over which they arrive, and any voter may have to open the next link.
   */
  parentUrls: readonly string[] = [];
  partialEntry: PartialEntry | undefined;
  /** How long the parent wants nodes to keep unused images. Null means indefinitely. */
  parentImageRetentionMs: number | null = null;
  readonly services = new Map<string, ServiceRecord>();
  readonly instances = new Map<string, InstanceRecord>();
  /** The declared resources, by kind and then by name. */
  readonly #resources = new Map<string, Map<string, ResourceRecord>>();
  /** Configs and secrets of the parent that nodes here get as files, by id. */
  readonly parentContents = new Map<string, NodeContents>();
  /** The ports that the parent wants this orchestrator, or the clusters below it, to open. */
  parentPublished: readonly PublishedPort[] = [];
  readonly children = new Map<string, ChildState>();
  /** The names of removed sites and regions, oldest first (values/names-need-tokens). */
  removedSites: StoredState['removedSites'];
  readonly tokens = new Map<string, TokenRecord>();
  formerIssuers: StoredState['formerIssuers'];
  /** Oldest first (revocations.ts). */
  revocations: readonly string[] = [];
  /** Oldest first (admission/ended-keys-stay-out). */
  endedKeys: readonly EndedKey[] = [];
  /**
   * The desired replicas of this orchestrator, by id. The membership of the Raft group follows
   * them.
   */
  readonly replicas = new Map<string, ReplicaRecord>();
  /** Responses to requests by idempotency key, oldest first. */
  readonly remembered = new Map<string, RememberedRequest['answer']>();
  /** The last traced request of each subject, oldest first. */
  readonly traces = new Map<string, OpenTrace>();
  readonly volumes = new DataTable();
  readonly access = new AccessTable();
  readonly cache = new QueryCache();
  decisions: DecisionChain;
  readonly audit: AuditTrail;
  readonly hash: Hash;
  readonly queries: readonly StateQueries[] = FEATURE_QUERIES;
  readonly #parts = new Map<StatePartClass, StatePart>();

  // Indexes, which `restore` rebuilds.
  readonly #moving = new Set<InstanceRecord>();
  readonly #byService = new Map<string, Set<InstanceRecord>>();
  readonly #byAssignment = new Map<string, Set<InstanceRecord>>();
  readonly #serviceOfAssignment = new Map<string, ServiceRecord>();
  /** Service keys by `nameWithOwner`. A region and the root can both declare the same name. */
  readonly #byNameWithOwner = new Map<string, Set<string>>();
  /** The services of each application, sorted by key. */
  readonly #byApplication = new Map<string, readonly ServiceRecord[]>();
  readonly #successors = new Map<string, Set<string>>();
  readonly #byChild = new Map<string, Set<InstanceRecord>>();
  readonly #countByNamespace = new Map<string, number>();
  /** Dropped whenever a secret or a Site changes, so that no order depends on the history. */
  #secretsByProvided: Map<string, Set<ResourceRecord>> | undefined;
  #sitesByChild: Map<string, Set<ResourceRecord>> | undefined;

  constructor(hash: Hash) {
    this.hash = hash;
    this.decisions = new DecisionChain(hash);
    this.audit = new AuditTrail(hash);
    for (const Part of Object.values(FEATURE_STATE)) this.#parts.set(Part, new Part({ hash }));
  }

  /** Returns the state of a feature. Its class must be listed in `src/features/state.ts`. */
  part<Part extends StatePart>(partClass: StatePartClass<Part>): Part {
    return must(this.#parts.get(partClass), 'a listed part of the state') as Part;
  }

  get parts(): Iterable<StatePart> {
    return this.#parts.values();
  }

  resource(kind: string, name: string): ResourceRecord | undefined {
    return this.#resources.get(kind)?.get(name);
  }

  resourcesOf(kind: string): ResourceRecord[] {
    return [...(this.#resources.get(kind)?.values() ?? [])];
  }

  /** The Sites of a child and of the sites below it. */
  sitesAt(child: string): ResourceRecord[] {
    if (!this.#sitesByChild) {
      this.#sitesByChild = new Map();
      for (const site of this.resourcesOf('Site'))
        addTo(this.#sitesByChild, site.name.split('/', 1).join(), site);
    }
    return [...(this.#sitesByChild.get(child) ?? [])];
  }

  /** The secrets that services get under this name, in the order of `resourcesOf`. */
  secretsProviding(name: string): ResourceRecord[] {
    if (!this.#secretsByProvided) {
      this.#secretsByProvided = new Map();
      for (const secret of this.resourcesOf('Secret')) {
        const { provides = secret.name } = secret.spec as { readonly provides?: string };
        addTo(this.#secretsByProvided, provides, secret);
      }
    }
    return [...(this.#secretsByProvided.get(name) ?? [])];
  }

  countResources(kind: string): number {
    return this.#resources.get(kind)?.size ?? 0;
  }

  putResource(record: ResourceRecord): void {
    const ofKind = this.#resources.get(record.kind) ?? new Map<string, ResourceRecord>();
    this.#resources.set(record.kind, ofKind.set(record.name, record));
    if (record.kind === 'Secret') this.#secretsByProvided = undefined;
    if (record.kind === 'Site') this.#sitesByChild = undefined;
  }

  removeResource(kind: string, name: string): void {
    this.#resources.get(kind)?.delete(name);
    if (kind === 'Secret') this.#secretsByProvided = undefined;
    if (kind === 'Site') this.#sitesByChild = undefined;
  }

  /** Instances of a service, oldest first. */
  instancesOf(serviceKey: string): InstanceRecord[] {
    return [...(this.#byService.get(serviceKey) ?? [])];
  }

  /**
   * Returns how many instances the service is short of its replica count. Stopping instances are
   * counted as present.
   */
  missingOf(serviceKey: string): number {
    return (this.services.get(serviceKey)?.replicas ?? 0) - this.countOf(serviceKey);
  }

  countOf(serviceKey: string): number {
    return this.#byService.get(serviceKey)?.size ?? 0;
  }

  /** The successors of an instance, including those that are stopping. */
  successorsOf(id: string): InstanceRecord[] {
    return [...(this.#successors.get(id) ?? [])].flatMap((one) => this.instances.get(one) ?? []);
  }

  /** The instances that run the parent's instance `id`, oldest first. */
  instancesOfAssignment(id: string): InstanceRecord[] {
    return [...(this.#byAssignment.get(id) ?? [])];
  }

  /** The service that runs the parent's instance `id`, if it is assigned to this cluster. */
  serviceOfAssignment(id: string): ServiceRecord | undefined {
    return this.#serviceOfAssignment.get(id);
  }

  /** The parent's instance that this instance runs. Undefined if its service was declared here. */
  assignmentOf({
    id,
    service,
  }: Pick<InstanceRecord, 'id' | 'service'>): AssignmentRecord | undefined {
    return this.services.get(service)?.assignments?.get(assignmentIdOf(id) ?? '');
  }

  /** Returns the services with this name that were declared above, at most one for each level. */
  servicesOfParent(name: string): ServiceRecord[] {
    return this.servicesAlike(`parent/${name}`);
  }

  /** Returns the services for which `nameWithOwner` returns `name`. */
  servicesAlike(name: string): ServiceRecord[] {
    const keys = this.#byNameWithOwner.get(name);
    return [...(keys ?? [])].flatMap((key) => this.services.get(key) ?? []);
  }

  /**
   * The instances that are assigned to a child, including those whose removal it has not confirmed.
   */
  instancesOn(child: string): InstanceRecord[] {
    return [...(this.#byChild.get(child) ?? [])];
  }

  /** The instance that replaces this one, if there is any. */
  successorOf(id: string): InstanceRecord | null {
    return this.successorsOf(id).find(({ leaving }) => leaving === null) ?? null;
  }

  /**
   * Yields the successors whose predecessors are still running. A successor has to run for a while
   * before its predecessor is stopped.
   */
  *instancesAwaitingProof(): Iterable<InstanceRecord> {
    for (const [old, successors] of this.#successors) {
      if (this.instances.get(old)?.leaving !== null) continue;
      for (const id of successors) {
        const instance = this.instances.get(id);
        if (instance?.leaving === null) yield instance;
      }
    }
  }

  countOn(child: string): number {
    return this.#byChild.get(child)?.size ?? 0;
  }

  /** The number of instances in the namespace of the service. */
  countInNamespaceOf(serviceKey: string): number {
    return this.#countByNamespace.get(namespaceOfService(serviceKey)) ?? 0;
  }

  #countInstance({ service }: InstanceRecord, change: 1 | -1): void {
    const namespace = namespaceOfService(service);
    this.#countByNamespace.set(namespace, (this.#countByNamespace.get(namespace) ?? 0) + change);
  }

  addService(service: ServiceRecord): void {
    const replaced = this.services.get(service.key);
    if (replaced) this.setApplication(replaced, undefined);
    this.services.set(service.key, service);
    this.setApplication(service, service.application);
    addTo(this.#byNameWithOwner, nameWithOwner(service), service.key);
    for (const id of service.assignments?.keys() ?? []) this.#serviceOfAssignment.set(id, service);
  }

  /** The services of an application that are not being deleted, sorted by key. */
  servicesOfApplication(key: string): ServiceRecord[] {
    return this.#byApplication.get(key)?.filter(({ deleting }) => !deleting) ?? [];
  }

  setApplication(service: ServiceRecord, key: string | undefined): void {
    const { application: before = '' } = service;
    const others = this.#byApplication.get(before)?.filter((one) => one !== service) ?? [];
    if (others.length > 0) this.#byApplication.set(before, others);
    else this.#byApplication.delete(before);
    service.application = key;
    if (key === undefined) return;
    const members = [...(this.#byApplication.get(key) ?? []), service];
    this.#byApplication.set(
      key,
      members.sort((a, b) => (a.key < b.key ? -1 : 1)),
    );
  }

  addAssignment(service: ServiceRecord, assignment: AssignmentRecord): void {
    must(service.assignments, `assignments of ${service.key}`).set(assignment.id, assignment);
    this.#serviceOfAssignment.set(assignment.id, service);
  }

  removeAssignment(id: string): void {
    assert(this.instancesOfAssignment(id).length === 0, `assignment ${id} still has instances`);
    this.#serviceOfAssignment.get(id)?.assignments?.delete(id);
    this.#serviceOfAssignment.delete(id);
    this.#byAssignment.delete(id);
  }

  addInstance(instance: InstanceRecord): void {
    assert(!this.instances.has(instance.id), `instance ${instance.id} is there already`);
    this.instances.set(instance.id, instance);
    addTo(this.#byService, instance.service, instance);
    this.#countInstance(instance, 1);
    const assignment = assignmentIdOf(instance.id);
    if (assignment !== undefined) addTo(this.#byAssignment, assignment, instance);
    if (instance.replaces !== null) addTo(this.#successors, instance.replaces, instance.id);
    if (instance.child !== null) addTo(this.#byChild, instance.child, instance);
    if (instance.move !== null) this.#moving.add(instance);
  }

  /** Begins or changes a move, or ends it if `move` is null. */
  setMove(instance: InstanceRecord, move: InstanceRecord['move']): void {
    instance.move = move;
    if (move === null) this.#moving.delete(instance);
    else this.#moving.add(instance);
  }

  /** Instances with a move that is not complete. */
  get moving(): ReadonlySet<InstanceRecord> {
    return this.#moving;
  }

  /** Assigns the instance to a child, or unassigns it if `child` is null. */
  assign(instance: InstanceRecord, child: string | null): void {
    if (instance.child !== null) this.#byChild.get(instance.child)?.delete(instance);
    instance.child = child;
    if (child !== null) addTo(this.#byChild, child, instance);
  }

  removeInstance(instance: InstanceRecord): void {
    this.assign(instance, null);
    this.#moving.delete(instance);
    if (this.instances.delete(instance.id)) this.#countInstance(instance, -1);
    this.#byService.get(instance.service)?.delete(instance);
    removeFrom(this.#byAssignment, assignmentIdOf(instance.id) ?? '', instance);
    this.#successors.delete(instance.id);
    if (instance.replaces !== null) removeFrom(this.#successors, instance.replaces, instance.id);
  }

  removeService(key: string): void {
    assert((this.#byService.get(key)?.size ?? 0) === 0, `service ${key} still has instances`);
    const service = this.services.get(key);
    if (service) removeFrom(this.#byNameWithOwner, nameWithOwner(service), key);
    if (service) this.setApplication(service, undefined);
    this.services.delete(key);
    this.#byService.delete(key);
  }

  removeChild(name: string): void {
    assert(this.countOn(name) === 0, `child ${name} still has instances`);
    this.children.delete(name);
    this.#byChild.delete(name);
  }

  specOf(instance: InstanceRecord): ServiceSpec {
    const service = must(this.services.get(instance.service), `service ${instance.service}`);
    return must(
      service.specs.get(instance.generation),
      `spec ${instance.generation} of ${instance.service}`,
    );
  }

  toJSON(): object {
    const texts = new SharedTexts(this.hash);
    const resources = [...this.#resources.keys()].sort().flatMap((kind) => this.resourcesOf(kind));
    const storePart = (part: StatePart) => (part.sharesTexts ? texts.extract(part) : part);
    return {
      epoch: this.epoch,
      firstEpoch: this.firstEpoch,
      name: this.name,
      createdAtMs: this.createdAtMs,
      lastDatedMs: this.lastDatedMs,
      nextNumber: this.nextNumber,
      changeCount: this.changeCount,
      upstream: this.upstream,
      parentUrls: this.parentUrls,
      partialEntry: this.partialEntry,
      parentImageRetentionMs: this.parentImageRetentionMs,
      services: texts.extract(convertLazily(this.services.values(), writeService)),
      resources: convertLazily(resources, (record) => texts.extract(record)),
      parentContents: [...this.parentContents.values()],
      parentPublished: this.parentPublished,
      parentAccess: this.access.inherited,
      features: Object.fromEntries(
        Object.entries(FEATURE_STATE).map(([name, Part]) => [name, storePart(this.part(Part))]),
      ),
      instances: [...this.instances.values()],
      children: [...this.children.values()],
      tokens: [...this.tokens.values()],
      formerIssuers: this.formerIssuers,
      removedSites: this.removedSites,
      revocations: this.revocations,
      endedKeys: this.endedKeys,
      replicas: [...this.replicas.values()],
      remembered: [...this.remembered],
      traces: [...this.traces],
      data: this.volumes,
      decisions: this.decisions,
      audit: this.audit,
      // The last field, because the others add their texts while they are serialised.
      texts: { toJSON: () => [...texts.byDigest] },
    };
  }

  static fromJSON(json: unknown, hash: Hash): OrchestratorState {
    const state = new OrchestratorState(hash);
    state.restore(json);
    return state;
  }

  /**
   * Replaces the whole state with `json`, a result of `toJSON`. The log has verified the checksum
   * of the snapshot, so only the specs are parsed.
   */
  restore(json: unknown): void {
    const stored = json as StoredState;
    const texts = stored.texts && new SharedTexts(this.hash, stored.texts);
    const withTexts = <Json>(one: Json) => (texts ? texts.insert(one) : one);
    this.#clear();
    this.epoch = stored.epoch;
    this.firstEpoch = stored.firstEpoch;
    this.name = stored.name;
    this.createdAtMs = stored.createdAtMs;
    this.lastDatedMs = stored.lastDatedMs;
    this.nextNumber = stored.nextNumber;
    this.changeCount = stored.changeCount ?? 0;
    this.upstream = stored.upstream;
    this.parentUrls = stored.parentUrls;
    this.partialEntry = stored.partialEntry;
    this.parentImageRetentionMs = stored.parentImageRetentionMs;
    this.parentPublished = stored.parentPublished;
    for (const service of withTexts(stored.services)) this.addService(readService(service));
    for (const record of withTexts(stored.resources)) this.putResource(record);
    for (const contents of stored.parentContents) this.parentContents.set(contents.id, contents);
    for (const [name, Part] of Object.entries(FEATURE_STATE)) {
      const part = this.part(Part);
      part.restore(part.sharesTexts ? withTexts(stored.features[name]) : stored.features[name]);
    }
    for (const member of stored.children) this.children.set(member.record.name, member);
    for (const token of stored.tokens) this.tokens.set(token.id, token);
    this.formerIssuers = stored.formerIssuers;
    this.removedSites = stored.removedSites;
    this.revocations = stored.revocations ?? [];
    this.endedKeys = stored.endedKeys ?? [];
    for (const replica of stored.replicas) this.replicas.set(replica.id, replica);
    for (const [key, answer] of stored.remembered) this.remembered.set(key, answer);
    for (const [subject, trace] of stored.traces ?? []) this.traces.set(subject, trace);
    for (const instance of stored.instances) this.addInstance(instance);
    this.volumes.restore(stored.data);
    this.audit.restore(stored.audit);
    this.access.restore(stored.parentAccess);
    this.decisions.restore(stored.decisions);
  }

  #clear(): void {
    const { children, instances, parentContents, replicas, services, tokens } = this;
    const maps = [children, instances, parentContents, replicas, services, tokens];
    const indexes = [this.#byService, this.#byNameWithOwner, this.#successors, this.#byChild];
    for (const map of [...maps, ...indexes, this.remembered, this.#resources]) map.clear();
    this.#byAssignment.clear();
    this.#countByNamespace.clear();
    this.#secretsByProvided = this.#sitesByChild = undefined;
    this.#byApplication.clear();
    this.#serviceOfAssignment.clear();
    this.#moving.clear();
    this.traces.clear();
    this.decisions = new DecisionChain(this.hash);
  }
}

/** Checks the `state/` invariants and the invariants of each part, for simulation and tests. */
export function assertState(state: OrchestratorState): void {
  for (const part of state.parts) part.assert?.();
  assertVolumes(state);
  for (const instance of state.instances.values()) {
    const service = must(
      state.services.get(instance.service),
      `state/service-exists: service of ${instance.id}`,
    );
    assert(service.specs.has(instance.generation), `state/service-exists: spec of ${instance.id}`);
    assert(
      service.owner === 'user' || state.assignmentOf(instance) !== undefined,
      `state/service-exists: assignment of ${instance.id}`,
    );
    assert(
      Number(/\D(\d+)$/.exec(instance.id)?.[1]) < state.nextNumber,
      `state/unique-instance-numbers: number of ${instance.id}`,
    );
    assert(
      state.moving.has(instance) === (instance.move !== null),
      `state/moving-index: move of ${instance.id}`,
    );
    if (instance.child === null) continue;
    const member = must(
      state.children.get(instance.child),
      `state/child-index: child of ${instance.id}`,
    );
    assert(
      state.instancesOn(instance.child).includes(instance),
      `state/child-index: ${instance.id} in the index of ${instance.child}`,
    );
    assert(
      instance.since > 0 && assignedVersion(instance) <= member.version,
      `state/unique-versions: since of ${instance.id}`,
    );
  }
}
