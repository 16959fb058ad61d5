/** Watches a rehearsal, and says what has happened at each site. */

import { scopeOfName } from '../../../core/access/scopes.ts';
import { levelOf, splitLevel } from '../../../core/base/ids.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import {
  type Assignment,
  NO_CAPACITY,
  reportedReason,
} from '../../../core/model/messages/messages.ts';
import { joinSitePath } from '../../../core/model/sites/site-path.ts';
import { contentsOf } from '../../../core/model/spec/artifact.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { stateOf } from '../../../core/orchestrator/views/views.ts';
import { isLackOfCapacity } from '../../../core/placement/explain.ts';
import { findHold } from '../../../services/maintenance/core/holds.ts';
import { ownScheduleOf } from '../../../services/maintenance/core/schedules.ts';
import { findOpenPeriod } from '../../../services/maintenance/core/windows.ts';
import { SiteIndex } from '../../../services/sites/core/site-index.ts';
import { SiteReleases } from '../../../services/sites/core/site-releases.ts';
import { pathOfChild } from '../../../services/values/core/child-specs.ts';
import { findSkippedSites } from '../../../services/values/core/skipped-sites.ts';
import { planLimits } from './limits.ts';
import type { ModelledNode } from './modelled-node.ts';
import type { Rehearsal } from './rehearsal.ts';
import {
  OFFLINE,
  type PlannedChange,
  type PlannedProblem,
  type RehearsedSite,
  type SiteContent,
} from './schema.ts';

interface Obstacle extends Pick<PlannedProblem, 'kind' | 'reason'> {
  readonly path: string;
  readonly service: ServiceRecord;
}

export class SiteOutcomes {
  readonly #rehearsal: Rehearsal;
  readonly #generations: ReadonlyMap<string, number>;
  /** The instances that had no place before, for which the plan is not to blame. */
  readonly #waiting: ReadonlySet<InstanceRecord>;
  readonly #offline: readonly string[];
  readonly #blockedBefore: ReadonlyMap<string, Obstacle>;
  readonly #unplaced = new Map<InstanceRecord, Obstacle>();
  readonly #skipped = new Map<string, Obstacle>();
  #changeCount = 0;
  #windowClosesAtMs: number | undefined;

  /** Call this before the rehearsal changes anything. */
  constructor(rehearsal: Rehearsal) {
    const { local, state } = rehearsal.context;
    this.#rehearsal = rehearsal;
    this.#generations = new Map([...state.services].map(([key, one]) => [key, one.generation]));
    this.#waiting = new Set([...state.instances.values()].filter(({ child }) => child === null));
    this.#offline = [...local(SiteIndex).statuses()].flatMap(([path, { contact }]) =>
      contact === 'online' ? [] : path,
    );
    this.#blockedBefore = this.#findBlocked([...state.services.values()]);
  }

  /** The sites that a per-site service selects, but that cannot take an instance of it. */
  #findBlocked(services: readonly ServiceRecord[]): Map<string, Obstacle> {
    const { context, core } = this.#rehearsal;
    const releases = new SiteReleases(core.viewContext(context.nowMs));
    const blocked = new Map<string, Obstacle>();
    for (const [path, status] of context.local(SiteIndex).statuses()) {
      const present = new Set(context.state.instancesOn(path).map(({ service }) => service));
      const absent = services.filter(({ key }) => !present.has(key));
      for (const { name, reason } of absent.length > 0 ? releases.at(path, status) : []) {
        const service = absent.find(({ application, key }) => (application ?? key) === name);
        if (service && reason)
          blocked.set(`${path} ${name}`, { path, service, kind: 'placement', reason });
      }
    }
    return blocked;
  }

  /** The services of this orchestrator that are new, or have a new version. */
  get changedServices(): ServiceRecord[] {
    return [...this.#rehearsal.context.state.services.values()].filter(
      ({ generation, key, owner }) => owner === 'user' && generation !== this.#generations.get(key),
    );
  }

  /** Call this before time passes, because a rollback removes the evidence of its cause. */
  observe(): void {
    const { context, core } = this.#rehearsal;
    const { state } = context;
    const views = core.viewContext(context.nowMs);
    for (const instance of this.#unplaced.keys())
      if (instance.child !== null) this.#unplaced.delete(instance);
    for (const [id, refusals] of views.refusals) {
      const instance = state.instances.get(id);
      const service = state.services.get(instance?.service ?? '');
      if (!service || instance?.child !== null || instance.leaving || this.#waiting.has(instance))
        continue;
      const { reason } = stateOf(instance, views);
      const isFull =
        refusals.some(({ cause, kind }) => isLackOfCapacity({ kind: cause ?? kind })) ||
        reason.includes(NO_CAPACITY);
      const path = pathOfChild(state, instance.place);
      this.#unplaced.set(instance, {
        path,
        service,
        kind: isFull ? 'capacity' : 'placement',
        reason,
      });
    }
    for (const service of this.changedServices)
      for (const [site, reason] of findSkippedSites(state, service)) {
        const path = site === state.name && !state.children.has(site) ? '' : site;
        this.#skipped.set(`${path} ${service.key}`, { path, service, kind: 'value', reason });
      }
    this.#observeWindow();
  }

  #observeWindow(): void {
    const { context, lostNodes, nodes } = this.#rehearsal;
    const schedule = ownScheduleOf(context.state);
    if (!schedule || lostNodes.size > 0) return;
    for (const service of context.state.services.values()) {
      const { cause, reason = '' } = findHold(context, service) ?? {};
      if (cause === 'clock')
        this.#skipped.set(service.key, { path: '', service, kind: cause, reason });
    }
    const { length } = [...nodes.values()].flatMap(({ started, stopped }) => [
      ...started,
      ...stopped,
    ]);
    if (length === this.#changeCount) return;
    this.#changeCount = length;
    const { closesAtMs, opensAtMs } = findOpenPeriod(schedule, context.nowMs);
    if (opensAtMs <= context.nowMs && closesAtMs < Infinity) this.#windowClosesAtMs = closesAtMs;
  }

  list(): RehearsedSite[] {
    const { clusters, context } = this.#rehearsal;
    const sites = new Map([['', this.#ownOutcome()]]);
    for (const [child, { failure, sites: below }] of clusters)
      if (failure)
        for (const path of new Set(['', ...context.local(SiteIndex).statusesOf(child).keys()]))
          outcomeAt(sites, joinSitePath(child, path)).unknown = reportedReason(failure);
      else
        for (const site of below) {
          const path = joinSitePath(child, site.path);
          sites.set(path, { ...site, path });
        }
    for (const path of context.local(SiteIndex).statuses().keys()) outcomeAt(sites, path);
    for (const path of this.#offline) outcomeAt(sites, path).unknown = OFFLINE;
    // An instance that is gone although its version still stands was merely no longer needed.
    const unplaced = [...this.#unplaced].flatMap(([{ generation, id }, obstacle]) =>
      context.state.instances.has(id) || generation !== obstacle.service.generation ? obstacle : [],
    );
    const blocked = [...this.#findBlocked(this.changedServices)].flatMap(([key, obstacle]) =>
      this.#blockedBefore.has(key) ? [] : obstacle,
    );
    const obstacles = [...unplaced, ...blocked, ...this.#skipped.values()];
    for (const { kind, path, reason, service } of obstacles) {
      const site = outcomeAt(sites, path);
      if (site.unknown && kind !== 'value') continue;
      const level = scopeOfName(service.key).level + depthOf(path);
      addProblem(site, { service: service.service, level, kind, reason: reportedReason(reason) });
    }
    return [...sites.values()];
  }

  #ownOutcome(): RehearsedSite {
    const { context, isLost, lostNodes } = this.#rehearsal;
    const nodes = [...this.#rehearsal.nodes.values()];
    const lost = context.state.volumes
      .all()
      .filter(({ child, state }) => state !== 'planned' && lostNodes.has(child));
    const problems = [
      ...new Map(lost.map((one) => [`${one.owner} ${one.child}`, one])).values(),
    ].map(({ child, owner }) => {
      const { level, name: service } = splitLevel(owner);
      const own = context.state.volumes.at(owner, child);
      const names = [...new Set(own.map(({ name }) => name.slice(owner.length + 1)))];
      const reason = reportedReason(`has volumes on ${child}: ${names.join(', ')}`);
      return { service, level, kind: 'data', reason } as const;
    });
    const own = { path: '', changes: listChanges(nodes), problems, contents: listContents(nodes) };
    return isLost ? { ...own, isLost } : { ...own, windowClosesAtMs: this.#windowClosesAtMs };
  }
}

export function depthOf(path: string): number {
  return path === '' ? 0 : path.split('/').length;
}

export function outcomeAt(sites: Map<string, RehearsedSite>, path: string): RehearsedSite {
  const site = sites.get(path) ?? { path, changes: [], problems: [], contents: [] };
  sites.set(path, site);
  return site;
}

/** A service has one problem at each site. A missing value also explains a missing place. */
export function addProblem(site: RehearsedSite, problem: PlannedProblem): void {
  const others = site.problems.filter(
    ({ level, service }) => service !== problem.service || level !== problem.level,
  );
  if (others.length === site.problems.length || problem.kind === 'value')
    site.problems = [...others, problem];
}

function listChanges(nodes: readonly ModelledNode[]): PlannedChange[] {
  const services = new Map<string, Record<'started' | 'stopped', string[]>>();
  for (const node of nodes)
    for (const event of ['started', 'stopped'] as const)
      for (const { id, service } of node[event]) {
        const key = `${service}.${levelOf(id)}`;
        const places = services.get(key) ?? { started: [], stopped: [] };
        places[event].push(node.name);
        services.set(key, places);
      }
  return [...services]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .flatMap(([key, { started, stopped }]) => {
      const { level, name: service } = splitLevel(key);
      const restarts = Math.min(started.length, stopped.length);
      const change = (action: PlannedChange['action'], count: number, places: string[]) => {
        const nodes = [...new Set(places)].slice(0, planLimits.planSiteItems);
        return { service, level, action, count, nodes };
      };
      return [
        change('start', started.length - restarts, started),
        change('restart', restarts, started),
        change('stop', stopped.length - restarts, stopped),
      ].filter(({ count }) => count > 0);
    });
}

/**
 * What the new instances need, and what running ones use, which therefore cannot have been evicted.
 * Only their own namespaces count, so that a size reveals nothing about the files of another.
 */
function listContents(nodes: readonly ModelledNode[]): SiteContent[] {
  const needed = nodes.flatMap((node) =>
    [...node.accepted.values()].flatMap((one) => contentsOn(node, one, false)),
  );
  const namespaces = new Set(needed.map(({ service }) => namespaceOf(service)));
  const present = nodes
    .flatMap((node) => node.present.flatMap((one) => contentsOn(node, one, true)))
    .filter(({ service }) => namespaces.has(namespaceOf(service)));
  return [...new Map([...needed, ...present].map((one) => [JSON.stringify(one), one])).values()];
}

function contentsOn(
  { architecture }: ModelledNode,
  { id, service, spec }: Assignment,
  isPresent: boolean,
): SiteContent[] {
  const use = { service, level: levelOf(id), isPresent };
  const blobs = (spec.blobs ?? []).map((blob) => ({ ...use, blob: contentsOf(blob) }));
  if (spec.runtime !== 'container') return blobs;
  return [
    ...blobs,
    { ...use, image: { name: spec.image, digest: spec.imageDigest, architecture } },
  ];
}
