/**
 * The status of every cluster below this orchestrator. What children have reported to this replica
 * is kept in memory, and takes precedence over what is stored in the log (site-store.ts).
 *
 *  - sites/online-needs-session: A site is online only if it was reported as online in the current
 *    session of the child that leads to it.
 */

import { scopeOfName } from '../../../core/access/scopes.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import {
  EMPTY_OVERVIEW,
  type OverviewService,
  type SiteOverview,
  type SiteStatus,
  sizeOfStatus,
} from '../../../core/model/sites/overview.ts';
import { isSitePath, joinSitePath, splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { releaseOfGeneration } from '../../../releases/core/numbers.ts';
import { parentVersionOf } from '../../rollouts/core/site-versions.ts';
import type { SiteChanges, SiteReport } from './message-fields.ts';

/** Two times of last contact that are closer than this differ only by delays and clock drift. */
const SAME_CONTACT_MS = 60_000;

/** What one child has reported. Paths are relative to the child. */
interface ChildSites {
  /** Still names the stored sites after the child has been removed. */
  readonly member: ChildState;
  /** Null while the child is offline. */
  session: string | null;
  /** Null hides the stored status of a cluster that has been removed. */
  readonly statuses: Map<string, SiteStatus | null>;
  /** The paths reported in this session, until the child has sent all of them. */
  mentioned: Set<string> | null;
  bytesBelow: number;
  hasWarned: boolean;
}

export class SiteIndex {
  readonly #context: OrchestratorContext;
  readonly #children = new Map<string, ChildSites>();
  /** The latest entry of each service, which all sites share while theirs is equal. */
  readonly #shared = new Map<string, OverviewService>();
  /** When a region first reported a site as unconfirmed. */
  readonly #unconfirmedSince = new WeakMap<SiteStatus, number>();
  #changed = new Set<string>();
  #resetAtMs = 0;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** Returns null if no cluster is known at this path. */
  statusOf(path: string): SiteStatus | null {
    const [child, below] = splitSitePath(path);
    const { state } = this.#context;
    if (!state.children.has(child)) return null;
    const reported = this.#children.get(child)?.statuses.get(below);
    return reported === undefined ? storedStatusOf(state, path) : reported;
  }

  /** The clusters that have reported at any time, including regions, by path. */
  statuses(): Map<string, SiteStatus> {
    const all = new Map<string, SiteStatus>();
    for (const [child, { record }] of this.#context.state.children)
      if (record.kind === 'cluster')
        for (const [below, status] of this.statusesOf(child))
          all.set(joinSitePath(child, below), status);
    return all;
  }

  /** Like `statuses` for one child, with paths relative to that child. */
  statusesOf(child: string): Map<string, SiteStatus> {
    const all = new Map(Object.entries(this.#context.state.children.get(child)?.sites ?? {}));
    for (const [below, status] of this.#children.get(child)?.statuses ?? [])
      if (status) all.set(below, status);
      else all.delete(below);
    return all;
  }

  /** Since when this replica has known that an `unconfirmed` site is not connected. */
  unconfirmedSinceMs(path: string): number {
    const status = this.statusOf(path);
    return (
      (status && this.#unconfirmedSince.get(status)) ??
      Math.max(this.#resetAtMs, this.#context.observingSinceMs)
    );
  }

  /** Returns the paths whose status has changed since the last call. */
  takeChanged(): ReadonlySet<string> {
    const changed = this.#changed;
    if (changed.size > 0) this.#changed = new Set();
    return changed;
  }

  /** Follows the start and the end of a child's session (sites/online-needs-session). */
  followSession(child: string): void {
    const { nowMs, observations, state } = this.#context;
    const member = state.children.get(child);
    if (this.#children.get(child)?.member !== member) this.#forget(child);
    if (member?.record.kind !== 'cluster') return;
    const sites = this.#children.get(child) ?? this.#add(member);
    const link = observations.children.get(child);
    if (!link || link.session === sites.session) return;
    for (const [below, status] of sites.statuses) {
      if (status?.contact !== 'online') continue;
      this.#set(child, sites, below, {
        ...status,
        contact: 'offline',
        lastContactMs: link.lastHeardMs,
      });
    }
    sites.session = link.session;
    sites.mentioned = link.session === null ? null : new Set(['']);
    sites.hasWarned = false;
    if (link.session === null) return;
    const overview = this.statusOf(child)?.overview ?? EMPTY_OVERVIEW;
    const { software } = link;
    this.#set(child, sites, '', { contact: 'online', lastContactMs: nowMs, software, overview });
  }

  /** Records what a child has reported in its current session. Reports of nodes are ignored. */
  reported(child: string, { changed, gone, isComplete }: SiteChanges): void {
    const sites = this.#children.get(child);
    if (!sites?.session) return;
    for (const below of gone) this.#remove(child, sites, below);
    for (const report of changed) {
      if (report.path === '') this.#ownReported(child, sites, report.overview);
      else this.#reportedBelow(child, sites, report);
    }
    const { mentioned } = sites;
    if (!isComplete || !mentioned) return;
    sites.mentioned = null;
    for (const below of this.statusesOf(child).keys())
      if (!mentioned.has(below)) this.#remove(child, sites, below);
  }

  /** Records everything that another replica knows about a child whose session it has. */
  replaceAll(child: string, changed: SiteReport[]): void {
    const sites = this.#children.get(child);
    if (sites) sites.mentioned = new Set(['']);
    this.reported(child, { changed, gone: [], isComplete: true });
  }

  /** Drops the marker for a removed cluster, once the log no longer has its status. */
  removalStored(path: string): void {
    const [child, below] = splitSitePath(path);
    const statuses = this.#children.get(child)?.statuses;
    if (statuses?.get(below) === null) statuses.delete(below);
  }

  reset(): void {
    this.#resetAtMs = this.#context.nowMs;
    for (const child of [...this.#children.keys()]) this.#forget(child);
    for (const member of this.#context.state.children.values())
      if (member.record.kind === 'cluster') this.#add(member);
  }

  #add(member: ChildState): ChildSites {
    const child = member.record.name;
    let bytesBelow = 0;
    for (const [below, status] of this.statusesOf(child))
      if (below !== '') bytesBelow += sizeOfStatus(status);
    const statuses = new Map<string, SiteStatus | null>();
    const sites = {
      member,
      session: null,
      statuses,
      mentioned: null,
      bytesBelow,
      hasWarned: false,
    };
    this.#children.set(child, sites);
    return sites;
  }

  #forget(child: string): void {
    const sites = this.#children.get(child);
    if (!sites) return;
    for (const below of ['', ...sites.statuses.keys(), ...Object.keys(sites.member.sites ?? {})])
      this.#changed.add(joinSitePath(child, below));
    this.#children.delete(child);
  }

  /** Only the overview counts, because the session itself shows that the child is online. */
  #ownReported(child: string, sites: ChildSites, reported: SiteOverview): void {
    const before = sites.statuses.get('');
    const overview = this.#adopt(reported, 1);
    if (before && !isEqual(before.overview, overview))
      this.#set(child, sites, '', { ...before, overview });
  }

  #reportedBelow(child: string, sites: ChildSites, report: SiteReport): void {
    const { nowMs } = this.#context;
    const { contact, path: below, silentMs, software } = report;
    const path = joinSitePath(child, below); // sites/own-subtree-only
    if (!isSitePath(path)) return;
    const before = this.statusOf(path);
    const lastContactMs = Math.max(0, nowMs - silentMs);
    const overview = this.#adopt(report.overview, path.split('/').length);
    const status = { contact, lastContactMs, software, overview };
    const growth = sizeOfStatus(status) - (before ? sizeOfStatus(before) : 0);
    if (growth > 0 && !this.#hasCapacity(child, sites, growth)) {
      this.#remove(child, sites, below);
      return;
    }
    sites.mentioned?.add(below);
    if (before && isSameStatus(before, status)) return;
    sites.bytesBelow += growth;
    if (contact === 'unconfirmed') this.#unconfirmedSince.set(status, nowMs);
    this.#set(child, sites, below, status);
  }

  #hasCapacity(child: string, sites: ChildSites, bytes: number): boolean {
    let total = bytes;
    for (const { bytesBelow } of this.#children.values()) total += bytesBelow;
    const { bytesBelowChild, bytesBelowChildren } = siteLimits;
    if (sites.bytesBelow + bytes <= bytesBelowChild && total <= bytesBelowChildren) return true;
    if (!sites.hasWarned)
      this.#context.addEvent({
        level: 'warning',
        subject: `cluster/${child}`,
        message: 'reports more sites than this orchestrator can keep, so some are not listed',
      });
    sites.hasWarned = true;
    return false;
  }

  #remove(child: string, sites: ChildSites, below: string): void {
    const path = joinSitePath(child, below);
    const before = this.statusOf(path);
    if (!before) return;
    sites.bytesBelow -= sizeOfStatus(before);
    sites.mentioned?.delete(below);
    this.#set(child, sites, below, null);
    if (!storedStatusOf(this.#context.state, path)) sites.statuses.delete(below);
  }

  #set(child: string, sites: ChildSites, below: string, status: SiteStatus | null): void {
    sites.statuses.set(below, status);
    this.#changed.add(joinSitePath(child, below));
  }

  /**
   * Prepares the overview of a site `depth` levels below for keeping. Most sites run the same
   * services in the same state, so they can use the same objects.
   */
  #adopt(overview: SiteOverview, depth: number): SiteOverview {
    if (this.#shared.size > siteLimits.sharedServices) this.#shared.clear();
    const services = overview.services.map((reported) => {
      const service = withParentVersion(this.#context.state, reported, reported.level - depth);
      const key = `${service.name} ${service.level} ${service.version} ${service.release} ${service.state}`;
      const shared = this.#shared.get(key);
      if (shared && isEqual(shared, service)) return shared;
      this.#shared.set(key, service);
      return service;
    });
    return { ...overview, services };
  }
}

/**
 * A region numbers the versions of its parent's services itself, so it converts the number that a
 * site reports. If a site knows no release, as before its upgrade, the root looks it up.
 * `level` is how far above this orchestrator the service was declared.
 */
function withParentVersion(state: OrchestratorState, service: OverviewService, level: number) {
  if (level < 0 || service.version === null) return service;
  if (level === 0) {
    const declared = service.release === undefined && state.services.get(service.name);
    return declared
      ? { ...service, release: releaseOfGeneration(state, declared, service.version) }
      : service;
  }
  const own = state
    .servicesOfParent(service.name)
    .find(({ key }) => scopeOfName(key).level === level);
  return { ...service, version: own ? parentVersionOf(own, service.version) : null };
}

/**
 * The status in the log, or null if there is none. A cluster that has joined was in contact at that
 * time, even if no status has been stored for it.
 */
export function storedStatusOf(state: OrchestratorState, path: string): SiteStatus | null {
  const [child, below] = splitSitePath(path);
  const { record, sites = {} } = state.children.get(child) ?? {};
  if (Object.hasOwn(sites, below)) return sites[below] ?? null;
  if (below !== '' || record?.kind !== 'cluster') return null;
  const lastContactMs = record.joinedAtMs;
  return { contact: 'unconfirmed', lastContactMs, software: '', overview: EMPTY_OVERVIEW };
}

export function isSameStatus(a: SiteStatus, b: SiteStatus): boolean {
  const isSameContact =
    a.contact === 'online' || Math.abs(a.lastContactMs - b.lastContactMs) < SAME_CONTACT_MS;
  return (
    a.contact === b.contact &&
    isSameContact &&
    a.software === b.software &&
    isEqual(a.overview, b.overview)
  );
}
