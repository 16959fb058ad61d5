/** Connects the records of sites to the sessions with the children and with the parent. */

import type { Hello, Report } from '../../../core/model/messages/messages.ts';
import type { PeerReport } from '../../../core/model/messages/peer-report.ts';
import type { SiteOverview, SiteStatus } from '../../../core/model/sites/overview.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { FeatureController } from '../../../core/orchestrator/feature.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import type { FeatureStatus } from '../../../features/messages.ts';
import { toSiteReport } from './message-fields.ts';
import { OwnOverview } from './own-overview.ts';
import { SITE_KIND } from './schema.ts';
import { SiteIndex } from './site-index.ts';
import { SiteStore } from './site-store.ts';

export class SiteController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #index: SiteIndex;
  readonly #store: SiteStore;
  /** Null until this orchestrator has a session with a parent, so a root never builds one. */
  #own: OwnOverview | null = null;
  #forParent: { statuses: ReadonlyMap<string, SiteStatus>; nowMs: number } | undefined;
  #hasNewStatuses = true;
  /** Set with each tick, so that a burst of changes leads to one report. */
  #isRefreshDue = false;
  readonly #generations = new Map<string, number | undefined>();
  /** A release changes what is wanted at sites that report nothing new. */
  #hasNewReleases = false;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#index = context.local(SiteIndex);
    this.#store = context.local(SiteStore);
    context.feed.subscribe({
      childChanged: (name) => {
        this.#index.followSession(name);
        if (!context.state.children.has(name)) this.#store.childRemoved(name);
        this.#publishChanges();
      },
      serviceChanged: (key) => {
        const { generation, owner } = context.state.services.get(key) ?? {};
        if (owner !== 'user' || generation === this.#generations.get(key)) return;
        this.#generations.set(key, generation);
        this.#hasNewReleases = true;
      },
      serviceRemoved: (key) => {
        if (this.#generations.delete(key)) this.#hasNewReleases = true;
      },
      observationsReset: () => {
        this.#index.reset();
        this.#publishChanges();
        this.#forParent = undefined;
      },
    });
  }

  get isAnyDue(): boolean {
    return this.#store.isAnyDue;
  }

  decide() {
    return this.#store.decide();
  }

  recheck(): void {
    this.#store.recheck();
  }

  roundCommitted(): void {
    this.#store.roundCommitted();
  }

  roundDropped(): void {
    this.#store.roundDropped();
  }

  entryApplied(): void {
    this.#own?.entryApplied();
    this.#hasNewStatuses = true; // another replica may have stored some
  }

  helloReceived(child: string, { sites }: Hello): void {
    this.#index.followSession(child);
    if (sites) this.#index.reported(child, sites);
    this.#publishChanges();
  }

  reportReceived(child: string, { sites }: Report): void {
    if (!sites) return;
    this.#index.reported(child, sites);
    this.#publishChanges();
    this.#context.emit({ type: 'reportToLeader' });
  }

  statusForParent(views: ViewContext): FeatureStatus {
    this.#own ??= new OwnOverview(this.#context);
    // Wait for the children after a start, or each restart would be reported as an outage.
    if ((this.#isRefreshDue || !this.#forParent) && this.#context.areChildrenKnown)
      this.#refreshForParent(this.#own.refresh(views));
    if (this.#forParent) this.#forParent.nowMs = views.nowMs;
    return { sites: this.#forParent };
  }

  timePassed(): void {
    this.#isRefreshDue = true;
    if (!this.#hasNewReleases) return;
    this.#hasNewReleases = false;
    for (const path of this.#index.statuses().keys()) this.#notifyWatchers(path);
  }

  completePeerReport(report: PeerReport): PeerReport {
    const { nowMs, state } = this.#context;
    const sites = report.children
      .filter(({ name }) => state.children.get(name)?.record.kind === 'cluster')
      .map(({ name: child, session }) => ({
        child,
        session,
        reports: [...this.#index.statusesOf(child)].map(([path, status]) =>
          toSiteReport(path, status, nowMs),
        ),
      }));
    return sites.length > 0 ? { ...report, sites } : report;
  }

  peerReported({ sites = [] }: PeerReport): void {
    for (const { child, reports, session } of sites) {
      const link = this.#context.observations.children.get(child);
      if (link?.session !== session || link.via === null) continue;
      this.#index.followSession(child);
      this.#index.replaceAll(child, reports);
    }
    this.#publishChanges();
  }

  #refreshForParent(overview: SiteOverview): void {
    const { init, nowMs } = this.#context;
    const before = this.#forParent?.statuses.get('');
    this.#isRefreshDue = false;
    if (before?.overview === overview && !this.#hasNewStatuses) return;
    this.#hasNewStatuses = false;
    const own: SiteStatus =
      before?.overview === overview
        ? before
        : { contact: 'online', lastContactMs: nowMs, software: init.software, overview };
    this.#forParent = { statuses: new Map([['', own], ...this.#index.statuses()]), nowMs };
  }

  #publishChanges(): void {
    for (const path of this.#index.takeChanged()) {
      this.#hasNewStatuses = true;
      this.#store.statusChanged(path);
      this.#notifyWatchers(path);
    }
  }

  #notifyWatchers(path: string): void {
    this.#context.emit({ type: 'changed', kind: 'resource', name: `${SITE_KIND}/${path}` });
  }
}
