/**
 * Gossip in a cluster that was formed from free nodes (ADR 0048). Sends each member the addresses
 * of the others, and processes what this replica's node learns about them.
 *
 *  - gossip/close-needs-missed-heartbeat: Gossip alone never closes a session. Its verdict does so
 *    only after a missed heartbeat.
 *  - gossip/vouch-needs-session: This replica vouches for a member that has a session but is
 *    unreachable over UDP. It never vouches without a session, because its node would then never
 *    declare the member dead.
 */
import type { ClockHistory } from '../../../../core/base/clock-history.ts';
import { isEqual } from '../../../../core/base/equal.ts';
import { isLate } from '../../../../core/orchestrator/children/failure-detection.ts';
import type { Observations } from '../../../../core/orchestrator/children/observations.ts';
import type { ObservedChild } from '../../../../core/orchestrator/children/observed-child.ts';
import type { OrchestratorEffect } from '../../../../core/orchestrator/contract.ts';
import type { ChangeFeed } from '../../../../core/orchestrator/state/change-feed.ts';
import type { NewEvent } from '../../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import type { Verdict } from '../../../../core/swim/contract.ts';
import type { GossipSettings } from '../gossip.ts';
import { Formations } from '../orchestrator/formations.ts';

/** A connected member that gossip has not reached within this time is unreachable over UDP. */
const HEARD_WITHIN_MS = 3_000;

export interface ClusterGossipContext {
  /** This replica, whose local node supplies the gossip verdicts. */
  readonly self: string | undefined;
  readonly state: OrchestratorState;
  readonly observations: Observations;
  readonly feed: ChangeFeed;
  readonly clock: ClockHistory;
  readonly nowMs: number;
  emit(effect: OrchestratorEffect): void;
  addEvent(event: NewEvent): void;
}

export class ClusterGossip {
  readonly #context: ClusterGossipContext;
  #settings: GossipSettings | null = null;
  /** Whether the last verdict was "alive", by member name. */
  readonly #isAlive = new Map<string, boolean>();
  /** Since when each member has been connected without being reachable by gossip. */
  readonly #unheardSinceMs = new Map<string, number>();
  readonly #vouched = new Set<string>();

  constructor(context: ClusterGossipContext) {
    this.#context = context;
    context.feed.subscribe({ observationsReset: () => this.#vouchOnlyFor(new Set()) });
  }

  /** Whether gossip reports the member as alive, or this replica vouches for it. */
  isKnown(member: string): boolean {
    const isSelf = member === this.#context.self;
    return isSelf || this.#isAlive.get(member) === true || this.#vouched.has(member);
  }

  heard(verdict: Verdict): void {
    if (verdict.type === 'allKnown') return;
    const { member, type } = verdict;
    if (type === 'memberLeft') this.#isAlive.delete(member);
    else this.#isAlive.set(member, type === 'memberAlive');
    this.#context.feed.childChanged(member);
  }

  /**
   * Returns the child's gossip settings, or null if it does not gossip. The same object is returned
   * until the settings change.
   */
  settingsFor(child: string, link: ObservedChild): GossipSettings | null {
    const settings = this.#settings;
    if (settings === null || link.features.gossipAddress === undefined) return null;
    const isMember = settings.members.some(({ name }) => name === child);
    return isMember || settings.members.length === 0 ? settings : null;
  }

  timePassed(): void {
    this.#updateSettings();
    const names = new Set(this.#settings?.members.map(({ name }) => name));
    for (const name of this.#isAlive.keys()) if (!names.has(name)) this.#isAlive.delete(name);
    this.#vouchOnlyFor(names);
    for (const name of names) if (name !== this.#context.self) this.#follow(name);
  }

  /** Recomputes the gossip settings, keeping the same object if they have not changed. */
  #updateSettings(): void {
    const { observations, state } = this.#context;
    const { own } = state.part(Formations);
    if (own === null) return;
    // With leadership on demand, the replicas already notice each other's failures, so gossip is
    // only needed to show that a new cluster's members can reach each other.
    const isNeeded = own.leadership === 'standing' || own.founder !== undefined;
    const members = own.members.map(({ name }) => {
      return { name, address: observations.children.get(name)?.features.gossipAddress ?? null };
    });
    const settings = {
      keyNumber: own.number,
      members: isNeeded && members.length > 1 ? members : [],
    };
    if (!isEqual(settings, this.#settings)) this.#settings = settings;
  }

  #follow(member: string): void {
    const { clock, nowMs, observations } = this.#context;
    const link = observations.children.get(member);
    if (!link) return;
    const isAlive = this.#isAlive.get(member) ?? null;
    link.isDeadInGossip = isAlive === false;
    const isConnected = link.session !== null && !isLate(link, nowMs);
    if (!isConnected || isAlive) this.#unheardSinceMs.delete(member);
    else if (!this.#unheardSinceMs.has(member)) this.#unheardSinceMs.set(member, nowMs);
    const unheardMs = clock.ageOf(this.#unheardSinceMs.get(member) ?? nowMs);
    if (isConnected && unheardMs > HEARD_WITHIN_MS) this.#vouch(member, true);
    else if (!isConnected) this.#vouch(member, false);
  }

  #vouchOnlyFor(members: ReadonlySet<string>): void {
    for (const name of this.#vouched) if (!members.has(name)) this.#vouch(name, false);
  }

  /** Starts or stops vouching for a member (gossip/vouch-needs-session). */
  #vouch(member: string, isAlive: boolean): void {
    if (this.#vouched.has(member) === isAlive) return;
    if (isAlive) this.#vouched.add(member);
    else this.#vouched.delete(member);
    this.#context.emit({ type: 'vouch', member, isAlive });
    if (isAlive)
      this.#context.addEvent({
        level: 'warning',
        subject: `node/${member}`,
        message: 'is connected, but the other members cannot reach it over UDP',
      });
  }
}
