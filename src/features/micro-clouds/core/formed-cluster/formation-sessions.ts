/**
 * Formations in the sessions of an orchestrator: what each child has been sent, and what a formed
 * cluster reports to the home of its nodes.
 */
import { isEqual } from '../../../../core/base/equal.ts';
import type { FeatureFields } from '../../../../core/model/messages/feature-fields.ts';
import type { ObservedChild } from '../../../../core/orchestrator/children/observed-child.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import type { Formation, FormationReport } from '../formation.ts';
import type { GossipSettings } from '../gossip.ts';
import {
  formationFor,
  formationReport,
  formationVersion,
} from '../orchestrator/child-formations.ts';
import { Formations } from '../orchestrator/formations.ts';
import { ClusterGossip } from './cluster-gossip.ts';

/** What a child has been sent in its latest session with this replica. */
interface SentSettings {
  /** The `formationVersion` of the last formation sent to the child. */
  readonly formation: string | undefined;
  readonly gossip: GossipSettings | undefined;
}

export class FormationSessions {
  readonly gossip: ClusterGossip;
  readonly #context: OrchestratorContext;
  /**
   * What each child has been sent. The map is weak, so an entry disappears together with the
   * kernel's observations of the child.
   */
  readonly #sent = new WeakMap<ObservedChild, SentSettings>();
  #report: FormationReport | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.gossip = new ClusterGossip(context);
  }

  /**
   * Returns this cluster's report for its home, or undefined if it is not a formed cluster. The
   * same object is returned until the report changes.
   */
  reportForHome(): FormationReport | undefined {
    const fresh = formationReport(this.#context, this.gossip, this.#context.init.replica?.id);
    if (!isEqual(fresh, this.#report)) this.#report = fresh;
    return this.#report;
  }

  wasSent(link: ObservedChild, formation: Formation): boolean {
    return this.#sent.get(link)?.formation === formationVersion(formation);
  }

  takeSettingsFor(
    child: string,
    link: ObservedChild,
    isGreeting: boolean,
  ): FeatureFields<'desired'> | null {
    if (isGreeting) this.#sent.delete(link);
    const news = this.#settingsUpdateFor(child, link);
    if (news === null) return null;
    const before = this.#sent.get(link);
    this.#sent.set(link, {
      formation: news.formation ? formationVersion(news.formation) : before?.formation,
      gossip: news.gossip ?? before?.gossip,
    });
    return news;
  }

  /**
   * Returns the connected children that are due an update. This is polled, because a node may leave
   * only after its work has moved, and because gossip settings change with each member that
   * connects.
   */
  checkChildren(): readonly string[] {
    const { observations, state } = this.#context;
    if (state.part(Formations).own === null) return [];
    this.gossip.timePassed();
    const due: string[] = [];
    for (const [child, link] of observations.children)
      if (link.session !== null && link.via === null && this.#settingsUpdateFor(child, link))
        due.push(child);
    return due;
  }

  #settingsUpdateFor(child: string, link: ObservedChild): FeatureFields<'desired'> | null {
    const member = this.#context.state.children.get(child);
    if (!member) return null;
    const formation = formationFor(this.#context, member);
    const gossip = this.gossip.settingsFor(child, link);
    const isNewFormation = formation !== null && !this.wasSent(link, formation);
    const isNewGossip = gossip !== null && gossip !== this.#sent.get(link)?.gossip;
    if (!isNewFormation && !isNewGossip) return null;
    return { ...(isNewFormation && { formation }), ...(isNewGossip && { gossip }) };
  }
}
