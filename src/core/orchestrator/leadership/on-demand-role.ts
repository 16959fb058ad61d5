/**
 * Leadership on demand: every voter serves its own children, and reports its observations to the
 * other replicas (reports/via-other-replica). A replica that finds something to decide requests
 * leadership, and the votes carry the observations of the other replicas.
 *
 * While the group is quiesced, the last leader keeps the session with the parent.
 */

import type { ReconcileQueue } from '../../../services/reconcile/core/reconcile-queue.ts';
import { currentVersion } from '../../../services/rollouts/core/versions.ts';
import type { Leadership } from '../../model/messages/leadership.ts';
import type { PeerReport } from '../../model/messages/peer-report.ts';
import type { OrchestratorContext } from '../context.ts';
import type { ParentSession } from '../parent/parent-session.ts';
import type { Rounds } from '../rounds.ts';
import type { LeadershipRole } from './leadership-role.ts';

export interface OnDemandRoleComponents {
  readonly context: OrchestratorContext;
  readonly parent: ParentSession;
  readonly queue: ReconcileQueue;
  readonly rounds: readonly Rounds[];
}

export class OnDemandRole implements LeadershipRole {
  readonly isObserving = true;
  readonly #components: OnDemandRoleComponents;
  readonly #context: OrchestratorContext;
  /** Names of the replicas that this one is connected with. */
  #peers: ReadonlySet<string> = new Set();
  /** When a connection to a peer was last lost. */
  #peerLostAtMs = 0;
  /** Whether this replica has requested leadership, and the group has no leader yet. */
  #isRequesting = false;

  constructor(components: OnDemandRoleComponents) {
    this.#components = components;
    this.#context = components.context;
  }

  /** Whether this replica accepts sessions from children. A learner does not. */
  get isServing(): boolean {
    const { init, leadership, state } = this.#context;
    return leadership.leads || state.replicas.get(init.replica?.id ?? '')?.role !== 'learner';
  }

  get preferredLeader(): string | null {
    const { init, leadership, state } = this.#context;
    const { quiescedLeader = null } = leadership;
    if (state.upstream === null || quiescedLeader === null || quiescedLeader === init.replica?.name)
      return null;
    return this.#peers.has(quiescedLeader) ? quiescedLeader : null;
  }

  /**
   * The last leader keeps the parent up to date. It also completes rollouts: if new instances
   * become ready at two replicas, neither would otherwise see a reason to lead.
   */
  get reportsWhileQuiesced(): boolean {
    if (this.preferredLeader !== null) return true;
    const { state } = this.#context;
    return [...state.services.values()].some(
      (service) =>
        currentVersion(service)?.outcome === 'open' &&
        state.instancesOf(service.key).some(({ child }) => child !== null),
    );
  }

  /** This replica first, then the other voters. */
  orchestrators(): readonly string[] {
    const { init, state } = this.#context;
    const rank = (name: string): number => (name === init.replica?.name ? 0 : 1);
    const voters = [...state.replicas.values()].filter(({ role }) => role === 'voter');
    return voters.sort((a, b) => rank(a.name) - rank(b.name)).map(({ url }) => url);
  }

  leadershipChanged(before: Leadership): void {
    const { leadership, observations, observingSinceMs } = this.#context;
    this.#isRequesting = false;
    this.#components.queue.touchWaiting();
    if (observingSinceMs === 0) this.#context.beginObserving();
    if (leadership.leads && !before.leads) this.#takeOver(leadership.votes ?? []);
    // Only the leader learns where a child connects, so a missed child may return unnoticed.
    else if (!leadership.leads && leadership.leader !== null)
      for (const link of observations.children.values()) link.isMissed = false;
  }

  stateRestored(): void {
    if (this.#context.observingSinceMs !== 0) this.#context.beginObserving();
  }

  /**
   * Starts counting a new child's silence here, although it may connect to another replica, so that
   * its loss is noticed even if that replica and the child both fail before the first report.
   */
  childChanged(child: string): void {
    const { nowMs, observations, observingSinceMs, state } = this.#context;
    if (observingSinceMs !== 0 && state.children.has(child)) observations.getOrCreate(child, nowMs);
  }

  /**
   * Requests leadership if there appears to be something to decide. The actual decisions are made
   * later, using the observations that arrive with the votes.
   */
  requestLeadIfNeeded(): void {
    if (this.#isRequesting) return;
    const { parent, rounds } = this.#components;
    const mayLead = this.#context.leadership.leader === null && this.preferredLeader === null;
    if (!parent.hasDesiredUpdates && !(mayLead && rounds.some((one) => one.isAnyDue))) return;
    this.#isRequesting = true;
    this.#context.emit({ type: 'wantLeadership' });
  }

  refreshChildrenOfPeers(): void {
    this.#context.observations.refreshViaPeers(this.#peers, this.#context.nowMs);
  }

  requestLeadForParent(): void {
    const { clock, leadership, state } = this.#context;
    const isKept =
      state.upstream === null ||
      !this.#components.parent.checkLeaderNeed(clock.steadyMs, this.preferredLeader !== null);
    // The leader requests leadership too. Otherwise the group would quiesce, and the leader would
    // stop dialling the parent.
    if (!isKept && !leadership.leads) this.#isRequesting = true;
    if (!isKept || this.#isRequesting) this.#context.emit({ type: 'wantLeadership' });
  }

  peerReported(peer: string, report: PeerReport): void {
    const { feed, leadership, nowMs, observations, readings, state } = this.#context;
    observations.peerReportTerms.set(peer, leadership.term);
    const isMember = (name: string): boolean => state.children.has(name);
    for (const child of report.children)
      if (isMember(child.name)) readings.reported(child.name, child, nowMs);
    if (!observations.peerReported(peer, report, nowMs, state)) return;
    feed.childrenChanged(nowMs);
    feed.nodeContentsChanged();
    feed.capacityFreed();
    for (const { name } of report.children) {
      if (!isMember(name)) continue;
      feed.childChanged(name);
      for (const instance of state.instancesOn(name)) {
        feed.serviceChanged(instance.service);
        feed.instanceChanged(instance.id);
      }
    }
  }

  peersConnected(peers: ReadonlySet<string>): void {
    this.refreshChildrenOfPeers(); // for the time until now
    const { feed, nowMs } = this.#context;
    for (const peer of this.#peers) if (!peers.has(peer)) this.#peerLostAtMs = nowMs;
    this.#peers = peers;
    feed.childrenChanged(nowMs);
    feed.capacityFreed();
  }

  /**
   * On becoming the leader, corrects the time since which children count as silent if no connected
   * replica reports them (reports/via-other-replica).
   */
  #takeOver(votes: readonly string[]): void {
    const { feed, nowMs, observations, state } = this.#context;
    const isComplete = [...state.replicas.values()].every(
      ({ name, role }) => role === 'learner' || votes.includes(name),
    );
    observations.takenOver(this.#peers, this.#peerLostAtMs, isComplete);
    feed.childrenChanged(nowMs);
  }
}
