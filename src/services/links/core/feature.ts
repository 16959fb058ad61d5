/** Passes the settings of links down to regions, and keeps the traffic of each link. */
import { isEqual } from '../../../core/base/equal.ts';
import type { DesiredMessage, Hello } from '../../../core/model/messages/messages.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ControllerInput } from '../../../core/orchestrator/contract.ts';
import type { FeatureController, OrchestratorFeature } from '../../../core/orchestrator/feature.ts';
import type { AppliedChanges } from '../../../core/orchestrator/state/changes.ts';
import { SITE_KIND } from '../../sites/core/schema.ts';
import { InheritedLinks, isMetered, linksByRegion } from './declared-links.ts';
import type { SiteLinks } from './message-fields.ts';
import {
  applyTraffic,
  type StoreTraffic,
  type TrafficCount,
  TrafficLedger,
} from './traffic-ledger.ts';

interface InheritLinks {
  readonly type: 'inheritLinks';
  readonly sites: SiteLinks;
}

export interface LinkTypes {
  readonly command: InheritLinks | StoreTraffic;
  readonly input: { readonly type: 'trafficCounted'; readonly counts: readonly TrafficCount[] };
  readonly effect: never;
}

export const links: OrchestratorFeature<LinkTypes['command']> = {
  rules: {},
  commands: {
    inheritLinks(state, { sites }, _atMs, changes) {
      const inherited = state.part(InheritedLinks);
      for (const path of [...inherited.sites.keys(), ...sites.map(([path]) => path)])
        changes.changedResources.add(`${SITE_KIND}/${path}`);
      inherited.restore(sites);
    },
    storeTraffic: applyTraffic,
  },
  createController: (context) => new LinkController(context),
};

class LinkController implements FeatureController {
  readonly #context: OrchestratorContext;
  readonly #ledger: TrafficLedger;
  /** What each region has. Null if it has settings that this replica has not sent. */
  readonly #sent = new Map<string, SiteLinks | null>();
  /** What each region should have. Null after a Site has changed. */
  #wanted: ReadonlyMap<string, SiteLinks> | null = null;
  /** The children that may have to be sent new settings. */
  readonly #touched = new Set<string>();
  /** The parent's settings, until they are committed. */
  #received: SiteLinks | null = null;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.#ledger = context.local(TrafficLedger);
  }

  get isAnyDue(): boolean {
    return this.#isInheritanceDue() || this.#ledger.isAnyDue;
  }

  decide(): LinkTypes['command'] | null {
    if (!this.#isInheritanceDue()) return this.#ledger.decide();
    return { type: 'inheritLinks', sites: this.#received ?? [] };
  }

  roundCommitted(): void {
    this.#ledger.roundCommitted();
  }

  roundDropped(): void {
    this.#ledger.roundDropped();
  }

  inputReceived(input: ControllerInput): void {
    if (input.type === 'trafficCounted') for (const one of input.counts) this.#ledger.count(one);
  }

  desiredReceived({ siteLinks }: DesiredMessage): void {
    if (siteLinks) this.#received = siteLinks;
  }

  leadershipChanged(): void {
    // Another leader gets the settings in its own session, and they may be newer.
    const { leader, leads } = this.#context.leadership;
    if (!leads && leader !== null) this.#received = null;
  }

  statusForParent() {
    const { size } = this.#context.state.part(InheritedLinks).sites;
    return { hasSiteLinks: size > 0 || this.#received !== null };
  }

  entryApplied({ changedChildren, changedResources, reassignedChildren }: AppliedChanges): void {
    const { feed, state } = this.#context;
    for (const child of changedChildren) this.#touch(child);
    for (const child of reassignedChildren) if (!state.children.has(child)) this.#touch(child);
    for (const resource of changedResources) {
      if (!resource.startsWith(`${SITE_KIND}/`)) continue;
      const [, child = ''] = resource.split('/');
      this.#wanted = null;
      this.#touch(child);
      if (state.children.has(child)) feed.childChanged(child);
    }
  }

  stateRestored(): void {
    this.#wanted = null;
  }

  helloReceived(child: string, { hasSiteLinks, kind }: Hello): void {
    if (kind !== 'cluster') return;
    if (hasSiteLinks) this.#sent.set(child, null);
    else this.#sent.delete(child);
    this.#touched.add(child);
  }

  checkChildren(): readonly string[] {
    const { observations, state } = this.#context;
    const due = [...this.#touched].filter(
      (child) =>
        this.#isOutdated(child) ||
        state.children.get(child)?.reportIntervalMs !== undefined ||
        observations.children.get(child)?.isMetered !== isMetered(state, child),
    );
    this.#touched.clear();
    return due;
  }

  takeSettingsFor(child: string, _link: unknown, isGreeting: boolean) {
    // The greeting is sent before `helloReceived` has noted what the region has.
    if (isGreeting || !this.#isOutdated(child)) return null;
    const siteLinks = this.#wantedBy(child);
    this.#sent.set(child, siteLinks);
    return { siteLinks };
  }

  #touch(child: string): void {
    this.#ledger.check(child);
    if (this.#context.state.children.has(child)) this.#touched.add(child);
    else this.#sent.delete(child);
  }

  #isOutdated(child: string): boolean {
    if (this.#context.state.children.get(child)?.record.kind !== 'cluster') return false;
    const sent = this.#sent.get(child);
    return sent === null || !isEqual(sent ?? [], this.#wantedBy(child));
  }

  #wantedBy(region: string): SiteLinks {
    this.#wanted ??= linksByRegion(this.#context.state);
    return this.#wanted.get(region) ?? [];
  }

  #isInheritanceDue(): boolean {
    const inherited = this.#context.state.part(InheritedLinks);
    if (this.#received && isEqual(this.#received, inherited.toJSON())) this.#received = null;
    return this.#received !== null;
  }
}
