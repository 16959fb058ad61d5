/**
 * Builds today's state from a snapshot of data format 2 and the entries after it, without any I/O.
 * Today's `apply` gets what was declared, in order, and then creates each instance where it runs.
 *
 *  - conversion/omissions-are-listed: A request that today's rules refuse is listed as an omission.
 */
import { must } from '../core/base/assert.ts';
import { parentKey } from '../core/base/parent-key.ts';
import { kindNamed } from '../core/kinds/registry.ts';
import { extensible } from '../core/model/compatibility.ts';
import type { ClientRequest, ResourceRequest } from '../core/model/requests.ts';
import { API_VERSION, type ServiceSpec } from '../core/model/spec/service.ts';
import { changeOf } from '../core/model/spec/spec-change.ts';
import { readSpec } from '../core/model/spec/stored-spec.ts';
import { apply } from '../core/orchestrator/state/apply.ts';
import { removeReplica } from '../core/orchestrator/state/apply-replicas.ts';
import { Changes } from '../core/orchestrator/state/changes.ts';
import type { Command, Decision } from '../core/orchestrator/state/commands.ts';
import type { Hash } from '../core/orchestrator/state/hash-chain.ts';
import { OrchestratorState } from '../core/orchestrator/state/state.ts';
import { FEATURE_STATE } from '../features/state.ts';
import { convertFormations, convertStep, type Format2Formations } from './format-2-formations.ts';
import type { Format2Command, Format2Request, Format2State } from './format-2-log.ts';
import { type Format2Decision, Placements } from './format-2-placements.ts';
import {
  convertSpec,
  describeProblem,
  type Format2Spec,
  listLosses,
  type Omission,
} from './format-2-specs.ts';
import { convertData } from './format-4-data.ts';

/** Entries that are not imported may have used instance numbers and versions of objects. */
const SKIPPED_NUMBERS = 100_000;
/** The end of the epoch of an imported log. */
export const IMPORTED_EPOCH = '-5';
/** A cluster had one service for each instance of its parent, keyed by this and the id. */
const PARENT = parentKey('');

/** The requests that mean the same today. */
const SAME_REQUESTS = new Set([
  ...['registerChild', 'cordonChild', 'drainChild', 'labelNode', 'createToken', 'revokeToken'],
  ...['registerReplica', 'setReplicaRole', 'moveReplica'],
  ...['deleteResource', 'scaleService', 'setObjects', 'deleteObjects'],
  ...['applyTopologies', 'promoteTopology', 'revertTopology', 'dissolveTopology', 'orphanTopology'],
  ...['foundCluster', 'reportFormationProblem'],
]);

interface Version {
  readonly declared: Format2Spec;
  /** With the contents that its configs and secrets had. */
  readonly resolved: ServiceSpec;
  readonly hasWorked: boolean;
}

interface OwnService {
  readonly labels: ResourceRequest['labels'];
  readonly declared: Format2Spec;
  /** By the old generation, oldest first. */
  readonly versions: Map<number, Version>;
  /** What a rollback has returned to, which holds until the spec in the state changes. */
  rollback?: { readonly to: ServiceSpec; readonly until: ServiceSpec | undefined };
}

export function importState(snapshot: Format2State | null, entries: readonly string[], hash: Hash) {
  const importer = new StateImporter(hash);
  if (snapshot) importer.readSnapshot(snapshot);
  for (const entry of entries) importer.readEntry(JSON.parse(entry));
  return importer.finish();
}

class StateImporter {
  readonly #state: OrchestratorState;
  readonly #omissions = new Map<string, Omission>();
  readonly #services = new Map<string, OwnService>();
  /** The parent's instances, by id. */
  readonly #assigned = new Map<string, { service: string; spec: Format2Spec }>();
  readonly #requestKeys = new Set<string>();
  readonly #placements = new Placements((key) => {
    const sent = key.startsWith(PARENT) ? this.#assigned.get(key.slice(PARENT.length)) : undefined;
    const spec = sent?.spec ?? this.#services.get(key)?.declared;
    const volumes = spec?.volumes?.map(({ name }) => name) ?? [];
    return spec && { name: sent?.service ?? key, volumes };
  });
  #hasParent = false;
  #atMs = 0;

  constructor(hash: Hash) {
    this.#state = new OrchestratorState(hash);
  }

  readSnapshot(old: Format2State): void {
    const state = this.#state;
    this.readEntry({ atMs: old.createdAtMs, command: { ...old, type: 'initialise' } });
    // No request can state these records, because the log has only the hashes of the tokens.
    for (const token of old.tokens) state.tokens.set(token.id, token);
    for (const one of old.replicas) state.replicas.set(one.id, one);
    for (const { cordoned, draining, labels, record } of old.members) {
      const unsent = { version: 0, unset: [], forgottenVersion: 0 };
      state.children.set(record.name, { record, cordoned, draining, labels, ...unsent });
    }
    this.#part('objects').restore(old.objects);
    this.#apply({ type: 'parentContents', set: old.parentContents, unset: [] });
    this.#apply({ type: 'parentPublished', ports: old.parentPublished });
    state.access.restore(old.parentAccess);
    state.parentImageRetentionMs = old.parentImageRetentionMs;
    this.#hasParent = old.upstream !== null;
    for (const [key] of old.remembered) this.#requestKeys.add(key);
    this.#part('formations').restore(convertFormations(old.formations));
    // Declaring a topology would begin an operation.
    const topologies = old.resources.filter(({ kind }) => kind === 'Topology');
    for (const one of topologies) state.putResource(one);

    // A quota may be below what its namespace uses, so it comes last.
    const namespaces = old.resources.filter(({ kind }) => kind === 'Namespace');
    for (const one of namespaces)
      this.#declareResource({ ...one, spec: { ...(one.spec as object), quota: undefined } });
    const declarations = [
      ...old.resources.filter((one) => !namespaces.includes(one) && !topologies.includes(one)),
      ...old.services.filter(({ deleting }) => !deleting),
    ];
    // Resources refer to each other, so a refused one is tried again after the others.
    for (let [rest, count] = [declarations, Infinity]; rest.length < count;) {
      count = rest.length;
      rest = rest.filter((one) => {
        this.#atMs = one.updatedAtMs;
        return !('kind' in one ? this.#declareResource(one) : this.#readService(one));
      });
    }
    for (const one of namespaces) this.#declareResource(one);

    this.#atMs = Math.max(this.#atMs, ...old.tasks.triggers.map(({ handledMs }) => handledMs));
    this.#placements.nextNumber = old.nextNumber;
    this.#placements.sets = old.volumes.filter(({ isUsed }) => isUsed);
    for (const one of old.instances) if (!one.leaving) this.#placements.instances.set(one.id, one);
  }

  #readService(old: Format2State['services'][number]): boolean {
    const { key, labels, versions = [] } = old;
    const specs = new Map(old.specs);
    const spec = must(specs.get(old.generation), `the spec of ${key}`);
    if (old.owner === 'parent') {
      this.#assigned.set(key.slice(PARENT.length), { service: old.service, spec });
      return true;
    }
    const declared = old.declared ?? spec;
    const replicas = typeof declared.replicas === 'string' ? declared.replicas : old.replicas;
    if (!this.#declareService(key, labels, { ...declared, replicas })) return false;
    const service = must(this.#services.get(key), key);
    for (const { declared, generation, outcome } of versions) {
      const own = must(specs.get(generation), `a spec of ${key}`);
      const resolved = this.#parse(own);
      const hasWorked = outcome === 'worked';
      if (resolved)
        service.versions.set(generation, { declared: declared ?? own, resolved, hasWorked });
    }
    const to = this.#parse(spec);
    const isRollback = versions.findLast(({ cause }) => cause !== 'restart')?.sameAs !== undefined;
    if (to && isRollback) service.rollback = { to, until: this.#specOf(key) };
    return true;
  }

  readEntry({ atMs, command }: { atMs: number; command: Format2Command }): void {
    this.#atMs = atMs;
    switch (command.type) {
      case 'initialise':
        // With another epoch, each child is sent its whole desired state.
        this.#apply({
          type: 'initialise',
          name: command.name,
          epoch: command.epoch + IMPORTED_EPOCH,
        });
        return;
      case 'recovered':
        for (const id of this.#state.replicas.keys())
          if (id !== command.id) this.#state.replicas.delete(id);
        return;
      case 'request': {
        const { idempotencyKey: key, request } = command;
        if (key === undefined || !this.#requestKeys.has(key)) this.#readRequest(request);
        if (key !== undefined) this.#requestKeys.add(key);
        return;
      }
      case 'decide':
        for (const decision of command.decisions) {
          this.#followVersions(decision);
          this.#placements.follow(decision, atMs);
        }
        return;
      case 'form': {
        const children = [...this.#state.children.keys()];
        this.#apply({ type: 'form', steps: command.steps.map(convertStep) });
        for (const child of children)
          if (!this.#state.children.has(child)) this.#placements.removeChild(child);
        return;
      }
      case 'cleanUp':
        this.#apply({ ...command, steps: command.steps.filter((one) => one.do === 'endOrphans') });
        return;
      case 'parentDesired':
        this.#hasParent = true;
        if (command.all) this.#assigned.clear();
        for (const id of command.unset) this.#assigned.delete(id);
        for (const sent of command.set) this.#assigned.set(sent.id, sent);
        return;
      case 'foundGroup':
      case 'ownFormation':
      case 'parentAccess':
      case 'parentContents':
      case 'parentPublished':
        this.#apply(command);
    }
  }

  #readRequest(request: Format2Request): void {
    switch (request.type) {
      case 'applyService':
        this.#declareService(request.name, request.labels, request.spec);
        return;
      case 'rollbackService': {
        const [service, spec] = [this.#services.get(request.name), this.#specOf(request.name)];
        const others = [...(service?.versions.values() ?? [])].filter(
          ({ resolved }) =>
            spec && changeOf(resolved, service?.rollback?.to ?? spec) === 'instances',
        );
        const last = others.findLast(({ hasWorked }) => hasWorked) ?? others.at(-1);
        this.#returnTo(request.name, request.to ? service?.versions.get(request.to) : last);
        return;
      }
      case 'deleteService':
        this.#services.delete(request.name);
        this.#omissions.delete(`service/${request.name}`);
        this.#placements.removeInstances(({ service }) => service === request.name);
        this.#apply({ type: 'request', request });
        return;
      case 'applyResource':
        this.#declareResource(request);
        return;
      case 'deleteVolume':
        this.#placements.deleteVolume(request);
        return;
      case 'removeChild':
        // Today's request would reserve the name, under which a child may have joined again.
        if (
          removeReplica(this.#state, request.child, new Changes(undefined, undefined))?.ok === false
        )
          return;
        this.#state.children.delete(request.child);
        this.#placements.removeChild(request.child);
        return;
      default: {
        const same = request as ClientRequest & Partial<Record<string, string>>;
        const name = same.name ?? same.child ?? same.node ?? same.id ?? '';
        const subject = same.kind && same.type === 'deleteResource' ? same.kind : same.type;
        if (SAME_REQUESTS.has(same.type))
          this.#request(`${subject.toLowerCase()}/${name}`, undefined, () => same);
      }
    }
  }

  /** A decision tells the number of the current version, or its verdict. */
  #followVersions(decision: Format2Decision): void {
    const { instances } = this.#placements;
    const key =
      'service' in decision ? decision.service : instances.get(decision.instance)?.service;
    const [service, resolved] = [this.#services.get(key ?? ''), this.#specOf(key ?? '')];
    if (!key || !service || !resolved || decision.generation === undefined) return;
    const { declared, rollback, versions } = service;
    const current = rollback?.until === resolved ? rollback.to : resolved;
    const known = versions.get(decision.generation);
    if (known && changeOf(known.resolved, current) === 'instances') return; // a later one exists
    const hasWorked = known?.hasWorked || decision.do === 'completeVersion';
    versions.set(decision.generation, { declared, resolved: current, hasWorked });
    if (decision.do !== 'failVersion') return;
    versions.delete(decision.generation);
    const lastWorking = [...versions.values()].findLast((one) => one.hasWorked);
    this.#returnTo(key, versions.get(decision.to ?? 0) ?? lastWorking);
  }

  #returnTo(name: string, version: Version | undefined): void {
    const service = this.#services.get(name);
    if (!service || !version) return;
    const { declared, resolved } = version;
    this.#declareService(name, service.labels, { ...declared, ...this.#countOf(name, resolved) });
    must(this.#services.get(name), name).rollback = { to: resolved, until: this.#specOf(name) };
  }

  /** A rollback keeps the number of instances. */
  #countOf(name: string, target: ServiceSpec): { replicas?: number } {
    const hasCount = [target, this.#specOf(name)].every((one) => typeof one?.replicas === 'number');
    return hasCount ? { replicas: must(this.#state.services.get(name), name).replicas } : {};
  }

  #declareService(name: string, labels: OwnService['labels'], declared: Format2Spec): boolean {
    const isAccepted = this.#request(`service/${name}`, declared, () => {
      return { type: 'applyService', name, labels, spec: readSpec(convertSpec(declared)) };
    });
    // The volumes of a refused service are followed too, so that it finds them once it is applied.
    const { versions = new Map() } = this.#services.get(name) ?? {};
    if (isAccepted || !this.#specOf(name)) this.#services.set(name, { labels, declared, versions });
    return isAccepted;
  }

  #declareResource({ folderBytes, kind, labels, name, spec }: Omit<ResourceRequest, 'type'>) {
    const isSealed = kind === 'Secret';
    const declared = isSealed ? undefined : (spec as Format2Spec);
    return this.#request(`${kind.toLowerCase()}/${name}`, declared, () => {
      const request = { type: 'applyResource', kind, name, labels, folderBytes } as const;
      if (!declared) return { ...request, spec };
      // Parsing adds the defaults of newer fields.
      const manifest = { apiVersion: API_VERSION, kind, metadata: { name } };
      const schema = extensible(must(kindNamed(kind), `kind ${kind}`).schema);
      return { ...request, spec: schema.parse({ ...manifest, spec: convertSpec(declared) }).spec };
    });
  }

  /** Enforces conversion/omissions-are-listed. A later request for the subject takes its place. */
  #request(subject: string, declared: Format2Spec | undefined, create: () => ClientRequest) {
    let request: ClientRequest | undefined;
    let problems = declared ? listLosses(declared) : [];
    try {
      request = create();
    } catch (error) {
      problems = [`it is no longer valid: ${describeProblem(error)}`];
    }
    const answer = request && this.#apply({ type: 'request', request }).answer;
    if (answer?.ok === false) problems = [`refused (${answer.error.code}): ${answer.error.what}`];
    if (problems.length === 0) this.#omissions.delete(subject);
    else this.#omissions.set(subject, { subject, problem: problems.join('; '), declared });
    return answer?.ok === true;
  }

  finish(): { state: OrchestratorState; omissions: Omission[] } {
    const formations = this.#part('formations');
    formations.restore(convertFormations(formations.toJSON() as Format2Formations));
    for (const [name, service] of this.#services) this.#keepRollback(name, service);
    const set = [...this.#assigned].flatMap(([id, { service, spec: declared }]) => {
      const [spec, subject] = [this.#parse(declared), `instance/${id}`];
      if (!spec) this.#omissions.set(subject, { subject, problem: 'it is no longer valid' });
      return spec ? { id, service, spec } : [];
    });
    if (this.#hasParent)
      this.#apply({ type: 'parentDesired', epoch: '', version: 0, all: true, set, unset: [] });
    this.#createInstances();
    // Each schedule has been followed up to the last entry, so no earlier start is due.
    const tasks = this.#part('tasks').toJSON() as { triggers: object[] };
    const triggers = tasks.triggers.map((one) => ({ ...one, handledMs: this.#atMs }));
    this.#part('tasks').restore({ ...tasks, triggers });
    this.#state.nextNumber = this.#placements.nextNumber + SKIPPED_NUMBERS;
    this.#part('objects').skipNumbers?.(SKIPPED_NUMBERS);
    return { state: this.#state, omissions: [...this.#omissions.values()] };
  }

  /** A service that has returned to earlier contents must not get the ones that have failed. */
  #keepRollback(name: string, { declared, labels, rollback }: OwnService): void {
    const present = this.#specOf(name);
    if (!present || rollback?.until !== present) return;
    if (changeOf(rollback.to, present) !== 'instances') return;
    const spec = { ...rollback.to, ...this.#countOf(name, rollback.to) };
    const subject = `service/${name}`;
    const problem =
      'it was rolled back to earlier contents of its configs, secrets or artifacts, and follows them only once it is applied again';
    if (this.#request(subject, declared, () => ({ type: 'applyService', name, labels, spec })))
      this.#omissions.set(subject, { subject, problem, declared });
  }

  /** Each instance keeps its id and its child, so that a node adopts what it runs. */
  #createInstances(): void {
    const [state, placements] = [this.#state, this.#placements];
    const placed = placements.listPlaced();
    for (const instance of placed) placements.touchVolumes(instance, this.#atMs);
    const volumeIds = { current: [], former: [] };
    state.volumes.restore(convertData({ volumes: placements.sets, volumeIds }));
    const decisions = placed.flatMap(({ child, id, place, service: key }): Decision[] => {
      const service = key.startsWith(PARENT)
        ? state.serviceOfAssignment(key.slice(PARENT.length))
        : state.services.get(key);
      if (!service || !state.children.has(child ?? '')) return [];
      const number = Number(/\d{1,15}$/.exec(id)?.[0]);
      const version = { service: service.key, generation: service.generation };
      const unmoved = { replaces: null, target: null, avoid: null };
      return [
        { do: 'create', id, number, child, place, ...version, ...unmoved },
        { do: 'keepVolumes', instance: id },
      ];
    });
    this.#apply({ type: 'decide', decisions });
  }

  #part(name: string) {
    return this.#state.part(must(FEATURE_STATE[name], name));
  }

  #specOf(name: string): ServiceSpec | undefined {
    const service = this.#state.services.get(name);
    return service?.specs.get(service.generation);
  }

  #parse(spec: Format2Spec): ServiceSpec | undefined {
    try {
      return readSpec(convertSpec(spec));
    } catch {
      return undefined;
    }
  }

  #apply(command: Command) {
    return apply(this.#state, { atMs: this.#atMs, command });
  }
}
