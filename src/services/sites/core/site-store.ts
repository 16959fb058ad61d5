/**
 * Writes the status of sites to the log, so that it survives a restart of the orchestrator. The
 * stored status is what has to be shown if the site is never heard from again.
 *
 *  - sites/bounded-writes: A site that does not change causes no log entry, also not after a
 *  restart
 *    of the orchestrator. A site that keeps changing causes one in each `storeEachMs`.
 */
import { isEqual } from '../../../core/base/equal.ts';
import { TokenBucket } from '../../../core/base/token-bucket.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import { type SiteStatus, sizeOfStatus } from '../../../core/model/sites/overview.ts';
import { splitSitePath } from '../../../core/model/sites/site-path.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { Decider } from '../../../core/orchestrator/rounds.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { disarmTokens, findReferredTokens } from '../../enrolment/core/disarm.ts';
import { findEndedKey } from './ended-sites.ts';
import { healthOfSite } from './site-health.ts';
import { isSameStatus, SiteIndex, storedStatusOf } from './site-index.ts';

interface StoredSite {
  readonly path: string;
  /** Null if the cluster has been removed from its region. */
  readonly status: SiteStatus | null;
}

export interface StoreSites {
  readonly type: 'storeSites';
  readonly sites: readonly StoredSite[];
}

export function applyStoredSites(
  state: OrchestratorState,
  { sites }: StoreSites,
  _atMs: number,
  changes: Changes,
): void {
  for (const { path, status } of sites) {
    const [child, below] = splitSitePath(path);
    const member = state.children.get(child);
    if (member?.record.kind !== 'cluster') continue;
    for (const { isRevoked, key, name } of status?.overview.endedSites ?? []) {
      const site = `${path}/${name}`;
      if (findEndedKey(state, site) === key) continue;
      changes.hasNewCertificates = true;
      if (isRevoked) disarmTokens(state, findReferredTokens(state, name), site, changes);
    }
    member.sites ??= {};
    if (status) member.sites[below] = status;
    else delete member.sites[below];
  }
}

export class SiteStore implements Decider {
  readonly #context: OrchestratorContext;
  readonly #index: SiteIndex;
  /** The sites whose stored status is outdated, and since when. */
  readonly #outdated = new Map<string, number>();
  /** The rate limit of each child's sites, by path. */
  readonly #limits = new Map<string, Map<string, TokenBucket>>();
  readonly #due = new Set<string>();
  #proposed: readonly StoredSite[] = [];

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#index = context.local(SiteIndex);
  }

  get isAnyDue(): boolean {
    return this.#due.size > 0;
  }

  /** Whether every change that has to be stored has been stored. */
  get isCurrent(): boolean {
    return this.#outdated.size === 0 && this.#proposed.length === 0;
  }

  statusChanged(path: string): void {
    if (!this.#isOutdated(path)) this.#drop(path);
    else if (!this.#outdated.has(path)) this.#outdated.set(path, this.#context.nowMs);
  }

  childRemoved(child: string): void {
    this.#limits.delete(child);
  }

  recheck(): void {
    const { nowMs } = this.#context;
    for (const [path, sinceMs] of this.#outdated) {
      // The absolute value keeps a clock that was set back from delaying the write.
      if (Math.abs(nowMs - sinceMs) < siteLimits.storeAfterMs) continue;
      if (!this.#isOutdated(path)) this.#drop(path);
      else if (this.#limitOf(path).waitMs(nowMs) === 0) this.#due.add(path);
    }
  }

  decide(): StoreSites | null {
    if (this.#due.size === 0) return null;
    const { nowMs } = this.#context;
    const sites: StoredSite[] = [];
    let bytes = 0;
    for (const path of this.#due) {
      if (bytes > siteLimits.entryBytes) break;
      this.#drop(path);
      this.#limitOf(path).take(nowMs);
      const status = this.#index.statusOf(path);
      bytes += status ? sizeOfStatus(status) : path.length;
      const isOnline = status?.contact === 'online';
      sites.push({
        path,
        status: isOnline ? { ...status, contact: 'unconfirmed', lastContactMs: nowMs } : status,
      });
    }
    this.#proposed = sites;
    return { type: 'storeSites', sites };
  }

  roundCommitted(): void {
    for (const { path, status } of this.#proposed) {
      if (status !== null) continue;
      this.#index.removalStored(path);
      this.#limits.get(splitSitePath(path)[0])?.delete(path);
    }
    this.roundDropped();
  }

  /** The sites may have changed again while the entry was in flight. */
  roundDropped(): void {
    for (const { path } of this.#proposed) this.statusChanged(path);
    this.#proposed = [];
  }

  #drop(path: string): void {
    this.#outdated.delete(path);
    this.#due.delete(path);
  }

  #limitOf(path: string): TokenBucket {
    const [child] = splitSitePath(path);
    const ofChild = this.#limits.get(child) ?? new Map<string, TokenBucket>();
    const { storeEachMs: oneEachMs, storesAtOnce: burst } = siteLimits;
    const limit =
      ofChild.get(path) ?? new TokenBucket({ burst, oneEachMs, nowMs: this.#context.nowMs });
    this.#limits.set(child, ofChild.set(path, limit));
    return limit;
  }

  #isOutdated(path: string): boolean {
    const status = this.#index.statusOf(path);
    const stored = storedStatusOf(this.#context.state, path);
    if (!status || !stored) return status !== stored;
    if (status.contact !== 'online') return !isSameStatus(status, stored);
    if (stored.contact !== 'unconfirmed') return true;
    if (!isEqual(status.overview.endedSites, stored.overview.endedSites)) return true;
    // Skip the steps of an update, because its outcome follows soon.
    const isUpdating = healthOfSite(status.overview).health === 'updating';
    if (isUpdating && stored.overview.counts.nodes > 0) return false;
    return !isEqual(lastingFactsOf(status), lastingFactsOf(stored));
  }
}

/** Leaves out what can change all the time at a running site, such as reasons. */
function lastingFactsOf({ overview, software }: SiteStatus) {
  return [
    software,
    overview.nodes,
    overview.pair,
    overview.services.map(({ level, name, state, version }) => [name, level, version, state]),
    overview.failedTasks.map(({ name }) => name),
  ];
}
