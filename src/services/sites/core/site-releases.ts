/**
 * Compares the releases that this orchestrator wants at a site with those that the site has
 * reported. The health of a site, the view of a rollout and `tendril status` rest on the result.
 *
 *  - sites/wanted-without-instance: A site that a service selects has a wanted release even if no
 *    instance can be placed there, so it is not healthy merely because it runs nothing.
 */

import { isEqual } from '../../../core/base/equal.ts';
import type { OverviewService, SiteStatus } from '../../../core/model/sites/overview.ts';
import { regionOfSite, splitSitePath } from '../../../core/model/sites/site-path.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { mayHaveWork } from '../../../core/orchestrator/children/children.ts';
import { dedicationOf } from '../../../core/orchestrator/children/dedication.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { admits } from '../../../core/placement/dedication.ts';
import {
  explainPermanently,
  matchesPlacement,
  suitsAvailableNode,
} from '../../../core/placement/explain.ts';
import { worstBackupOf } from '../../../data/core/backup-status.ts';
import { type DataRecord, pathOfNode } from '../../../data/core/data-table.ts';
import { DataUsers } from '../../../data/core/protection.ts';
import { releaseOf } from '../../../releases/core/numbers.ts';
import { releaseAtSite } from '../../../releases/core/running.ts';
import { currentSpecOf } from '../../applications/core/members.ts';
import { findProblem } from '../../reconcile/core/service-health.ts';
import { DemandCache } from '../../scheduling/core/demands.ts';
import { isSiteInProject } from '../../values/core/child-specs.ts';
import { type RolloutRecord, RolloutTable, servicesOfRollout } from '../../waves/core/records.ts';
import { declaredSites } from './declared-sites.ts';
import { rootStatusOf } from './root-status.ts';
import type { SiteRelease } from './schema.ts';
import { isServiceReady } from './site-health.ts';
import { SiteIndex } from './site-index.ts';

/** An application or a single service. */
interface ReleasedSubject {
  readonly rollout: RolloutRecord;
  readonly services: readonly ServiceRecord[];
  /** The members that `placement` or the labels of a project put at sites. */
  readonly perSite: readonly ServiceRecord[];
  readonly release: number;
}

/** Why a site that should run a subject does not list it. Empty while it is on its way. */
type Obstacle = string;

const AVAILABLE = { connected: true, cordoned: false, instancesOfService: 0 } as const;

/** Keeps indexes of the state, so an object serves only one response. */
export class SiteReleases {
  readonly #context: ViewContext;
  readonly #subjects: readonly ReleasedSubject[];
  readonly #demands: DemandCache;
  readonly #unplaced = new Map<string, ReadonlyMap<string | undefined, InstanceRecord>>();
  readonly #data = new Map<string, ReadonlyMap<string, readonly DataRecord[]>>();
  #users: DataUsers | undefined;

  constructor(context: ViewContext, rollouts?: readonly RolloutRecord[]) {
    const { state } = context;
    this.#context = context;
    this.#demands = new DemandCache(state, 'spread');
    const all = rollouts ?? [...state.part(RolloutTable).bySubject.values()];
    this.#subjects = all
      .toSorted((a, b) => Number(a.name > b.name) - Number(a.name < b.name))
      .flatMap((rollout) => {
        const services = servicesOfRollout(state, rollout).filter(({ deleting }) => !deleting);
        const perSite = services.filter((one) => isPerSite(currentSpecOf(one)));
        const [first] = services;
        return first ? { rollout, services, perSite, release: releaseOf(state, first) } : [];
      });
  }

  get hasPerSiteServices(): boolean {
    return this.#subjects.some(({ perSite }) => perSite.length > 0);
  }

  /** The releases of all declared and joined sites, by path. */
  *atAllSites(): Iterable<readonly [string, SiteStatus | null, SiteRelease[]]> {
    const { local, state } = this.#context;
    const statuses = local(SiteIndex).statuses();
    for (const [path, status] of statuses) yield [path, status, this.at(path, status)];
    for (const { name } of declaredSites(state))
      if (!statuses.has(name) && name !== state.name) yield [name, null, this.at(name, null)];
  }

  /** For an object with a single rollout. Undefined unless that has per-site services at sites. */
  count() {
    if (!this.hasPerSiteServices) return undefined;
    const { state } = this.#context;
    const keys = new Set(this.#subjects[0]?.services.map(({ key }) => key));
    const all = [...this.atAllSites()];
    const root = all.length > 0 ? rootStatusOf(this.#context) : null;
    if (root) all.push([state.name, root, this.at(state.name, root)]);
    const counts = { ready: 0, wanted: 0, obstacle: '' };
    for (const [path, status, [release]] of all) {
      if (!release) continue;
      const isCurrent = release.state !== 'unknown' && release.running === release.wanted;
      const own = entriesAt(path, status).filter(({ name }) => keys.has(name));
      counts.wanted += 1;
      counts.ready += Number(isCurrent && own.every(isServiceReady));
      if (release.reason) counts.obstacle ||= `${path}: ${release.reason}`;
    }
    return counts.wanted > 0 ? counts : undefined;
  }

  /** `status` is null for a site that has never connected. */
  at(path: string, status: SiteStatus | null): SiteRelease[] {
    const depth = path.split('/').length;
    const { counts, services = [] } = status?.overview ?? {};
    const listed = new Set(entriesAt(path, status).map(({ name }) => name));
    const isTruncated = services.length < (counts?.services ?? 0);
    const isRegion = depth === 1 && this.#context.local(SiteIndex).statusesOf(path).size > 1;
    const mayLackWork = !isRegion && (depth === 1 || counts?.nodes !== 0);
    const assigned = this.#assignedTo(path);
    return this.#subjects.flatMap((subject) => {
      const { kind, name } = subject.rollout;
      const instances = subject.services.flatMap(({ key }) => assigned.get(key) ?? []);
      const isListed = subject.services.some(({ key }) => listed.has(key));
      const obstacle =
        isListed || !mayLackWork
          ? null
          : this.#findObstacle(subject, path, instances, status !== null);
      if (!isListed && obstacle === null) return [];
      const { kept, wanted } = findWanted(subject, path, instances);
      const running = releaseAtSite(path, subject.services, this.#context);
      const isKnown = status?.contact === 'online' && (isListed || !isTruncated);
      const found = isListed ? (kept ?? 'present') : obstacle ? 'blocked' : 'starting';
      const state = isKnown ? found : 'unknown';
      const reason = (state === 'blocked' && obstacle) || undefined;
      return { kind, name, state, wanted, running, reason, lastBackupMs: this.#backup(name, path) };
    });
  }

  /** Returns null if the site is not meant to run the subject. */
  #findObstacle(
    { perSite }: ReleasedSubject,
    path: string,
    instances: readonly InstanceRecord[],
    hasJoined: boolean,
  ): Obstacle | null {
    const obstacles =
      instances.length > 0
        ? instances.map((one) => obstacleOf(one, this.#context))
        : perSite.flatMap((one) => this.#explainMissing(one, path, hasJoined) ?? []);
    return obstacles.find(Boolean) ?? obstacles[0] ?? null;
  }

  /** Why a per-site service has no instance at a site (sites/wanted-without-instance). */
  #explainMissing(service: ServiceRecord, path: string, hasJoined: boolean): Obstacle | null {
    const { observations, state } = this.#context;
    const spec = currentSpecOf(service);
    const [child, below] = splitSitePath(path);
    const member = state.children.get(child);
    const isInProject = isSiteInProject(spec, path);
    if (isInProject === false || path === state.name) return null;
    if (member && (!mayHaveWork(member) || member.record.isRevoked)) return null;
    const summary = observations.children.get(child)?.summary;
    // Only a site's own parent knows its nodes, and only once the site has reported them.
    if (below !== '' || !summary)
      return selectsAnyNode(spec, child) && (isInProject || below === '' || !hasJoined) ? '' : null;
    const { demand } = this.#demands.of(spec, { service: service.key });
    const dedication = dedicationOf(state, child);
    const confirmedLabels = member?.confirmedLabels;
    const own = { name: child, kind: 'cluster', summary, dedication, confirmedLabels } as const;
    const candidate = { ...AVAILABLE, ...own, protocol: demand.since };
    if (!admits(dedication, demand.namespace) || !matchesPlacement(demand, candidate)) return null;
    const refusal = explainPermanently(demand, candidate);
    // A service asks for a device in order to run wherever there is one.
    if (refusal) return refusal.kind === 'devices' && !isInProject ? null : refusal.detail;
    if (member?.cordoned) return 'the site is cordoned';
    return suitsAvailableNode(demand, candidate)
      ? this.#explainUnplaced(service, path)
      : 'no suitable node is available';
  }

  /** The instances that are assigned to the site, by their service. */
  #assignedTo(path: string): ReadonlyMap<string, readonly InstanceRecord[]> {
    const { state } = this.#context;
    const isNode = (child: string) => state.children.get(child)?.record.kind === 'node';
    const children =
      path === state.name ? [...state.children.keys()].filter(isNode) : isNode(path) ? [] : [path];
    const instances = children
      .flatMap((child) => state.instancesOn(child))
      .filter((one) => one.leaving === null && state.successorOf(one.id) === null)
      .filter((one) => !isAbsent(state.specOf(one)));
    return Map.groupBy(instances, ({ service }) => service);
  }

  #explainUnplaced({ key }: ServiceRecord, path: string): Obstacle {
    const index = () => {
      const unplaced = this.#context.state.instancesOf(key).filter(({ child }) => child === null);
      return new Map(unplaced.map((one) => [one.place, one]));
    };
    const instance = this.#unplaced.getOrInsertComputed(key, index).get(path);
    return instance ? obstacleOf(instance, this.#context) : '';
  }

  /** The oldest of the latest copies, null if one is missing, and undefined if none is needed. */
  #backup(application: string, path: string): number | null | undefined {
    const { state } = this.#context;
    const [child] = splitSitePath(path);
    const siteOf = (one: DataRecord) => regionOfSite(pathOfNode(one)) || one.child;
    const index = () => {
      const isOwn = (one: DataRecord) => state.children.get(one.child)?.record.kind === 'node';
      const records =
        child === state.name ? state.volumes.all().filter(isOwn) : state.volumes.allAt(child);
      return Map.groupBy(records, (one) => (isOwn(one) ? state.name : siteOf(one)));
    };
    const needed = (this.#data.getOrInsertComputed(child, index).get(path) ?? []).filter((one) => {
      this.#users ??= new DataUsers(state);
      const isExempt = ['none', 'cache'].includes(one.backup?.exemption ?? '');
      return !isExempt && one.binding === 'used' && this.#users.applicationOf(one) === application;
    });
    return needed.length > 0 ? (worstBackupOf(needed)?.copiedAtMs ?? null) : undefined;
  }
}

/** What the site has reported about the services that were declared at this orchestrator. */
export function entriesAt(path: string, status: SiteStatus | null): OverviewService[] {
  const depth = path.split('/').length;
  return status?.overview.services.filter(({ level }) => level === depth) ?? [];
}

/** A pin, or a rollback that a person has asked for, replaces the latest release at one site. */
function findWanted(
  { release, rollout }: ReleasedSubject,
  path: string,
  instances: readonly InstanceRecord[],
): { readonly wanted: number; readonly kept?: 'pinned' | 'rolled-back' } {
  const pin = rollout.pins
    .filter(({ site }) => path === site || path.startsWith(`${site}/`))
    .sort((a, b) => b.site.length - a.site.length)[0];
  if (pin) return { wanted: pin.version, kept: 'pinned' };
  const rollback = instances.find((one) => one.rollback?.isRequested)?.rollback;
  return rollback ? { wanted: rollback.release, kept: 'rolled-back' } : { wanted: release };
}

function obstacleOf(instance: InstanceRecord, context: ViewContext): Obstacle {
  const problem = findProblem(instance, context);
  return problem && problem.kind !== 'starting' ? problem.reason : '';
}

function isPerSite(spec: ServiceSpec): boolean {
  return spec.replicas === 'per-site' && !isAbsent(spec);
}

/** Whether the service suits a child whose nodes are not known. */
function selectsAnyNode({ placement, resources }: ServiceSpec, child: string): boolean {
  const { architecture, area, cluster, labels, location, node } = placement;
  if ((cluster ?? child) !== child) return false;
  const isFiltered = area ?? location ?? node ?? architecture[0];
  return isFiltered === undefined && isEqual(labels, {}) && isEqual(resources.devices ?? {}, {});
}
