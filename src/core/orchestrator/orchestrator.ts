/**
 * An orchestrator as a state machine: `step` takes one input and returns its effects. To its own
 * parent the orchestrator is a child like any node.
 *
 * A request goes through these parts:
 *
 *   proposal-tracker.ts  proposes it as an entry of the log
 *   apply.ts             changes the state once the entry is committed
 *   change-feed.ts       tells all parts which services have to be reconciled
 *   reconcile-queue.ts   compares their desired state with what children report
 *   service-decider.ts   proposes the decisions, which are entries of the log too
 *   child-sessions.ts    sends committed decisions to the children, and takes in their reports
 *
 * Effects are in order. A `sendToChild` with new desired state follows the commit that made it, and
 * an `answer` follows the commit of its request.
 *
 * Invariants (service-decider.ts, child-sessions.ts and leadership-role.ts define the others):
 *  - orchestrator/time-from-inputs: The time comes only from the `nowMs` of an input. `timePassed`
 *    finds what is due without another input.
 *  - orchestrator/count-observed-silence: A child counts as silent only for time in which this
 *    orchestrator was able to hear it.
 */

import { VolumeDecider } from '../../data/core/volume-decider.ts';
import { ORCHESTRATOR_FEATURES } from '../../features/orchestrator.ts';
import type { UplinkPhase } from '../../services/maintenance/core/parent-contact.ts';
import { ReconcileQueue } from '../../services/reconcile/core/reconcile-queue.ts';
import { ServiceDecider } from '../../services/reconcile/core/service-decider.ts';
import { ModulePlacer } from '../../services/scheduling/core/module-placer.ts';
import {
  type RebalanceSurvey,
  surveyForRebalance,
} from '../../services/scheduling/core/movable-instances.ts';
import { Placer } from '../../services/scheduling/core/placer.ts';
import { HandoverOrders } from '../../services/self-organising/core/handover-orders.ts';
import { serviceDirectory } from '../../services/self-organising/core/service-directory.ts';
import { SiblingGrids } from '../../services/self-organising/core/sibling-grids.ts';
import { serviceUsersView } from '../../services/self-organising/core/user-views.ts';
import { chooseMoveTarget } from '../../services/volume-moves/core/choose-target.ts';
import type { VolumeMove } from '../../services/volume-moves/core/records.ts';
import type { Result } from '../base/result.ts';
import { ALONE, type Leadership } from '../model/messages/leadership.ts';
import type { DesiredMessage } from '../model/messages/messages.ts';
import type { PeerReport } from '../model/messages/peer-report.ts';
import type { RequestRefusal } from '../model/requests.ts';
import type { ServiceDirectory, ServiceUsersView } from '../model/spec/self-organising.ts';
import type { ServiceSpec } from '../model/spec/service.ts';
import type { RebalanceRequest } from '../model/views/rebalance.ts';
import type { EventView, RefusalView } from '../model/views/views.ts';
import { digestOfEntries } from './access/access-sender.ts';
import { TokenExpiryDecider } from './access/token-expiry.ts';
import { ChildSessions } from './children/child-sessions.ts';
import { areAllHeld } from './children/children.ts';
import { CleanupDecider } from './children/cleanup-decider.ts';
import { refuseOutage } from './children/consent.ts';
import { LabelDecider } from './children/label-decider.ts';
import { Observations } from './children/observations.ts';
import { noticeRefusal } from './children/refusals.ts';
import { type LocalClass, OrchestratorContext } from './context.ts';
import type { OrchestratorEffect, OrchestratorInit, OrchestratorInput } from './contract.ts';
import type { FeatureController } from './feature.ts';
import type { LeadershipRole } from './leadership/leadership-role.ts';
import { OnDemandRole } from './leadership/on-demand-role.ts';
import { ProposalTracker } from './leadership/proposal-tracker.ts';
import { StandingRole } from './leadership/standing-role.ts';
import { ClusterStatus } from './parent/cluster-status.ts';
import { ParentSession } from './parent/parent-session.ts';
import { Rounds } from './rounds.ts';
import { apply } from './state/apply.ts';
import type { AppliedChanges } from './state/changes.ts';
import { decodeCommand } from './state/commands.ts';
import { Snapshots } from './state/snapshots.ts';
import type { OrchestratorState } from './state/state.ts';
import type { ViewContext } from './views/views.ts';

/** Applying and sending one decision takes as long as examining this many records. */
const RECORDS_PER_DECISION = 8;

export class Orchestrator {
  readonly #context: OrchestratorContext;
  readonly #placer: Placer;
  readonly #queue: ReconcileQueue;
  readonly #proposals: ProposalTracker;
  readonly #services: ServiceDecider;
  readonly #serviceRounds: Rounds;
  readonly #features: readonly FeatureController[];
  readonly #allRounds: readonly Rounds[];
  readonly #parent: ParentSession;
  readonly #parentReport: ClusterStatus;
  readonly #snapshots: Snapshots;
  readonly #role: LeadershipRole;
  readonly #children: ChildSessions;
  readonly #siblings: SiblingGrids;
  readonly #handovers: HandoverOrders;
  /** Whether the log has been replayed, so that further entries are new. */
  #isReady = false;
  #isInformed = false;
  /** Whether another replica has led since this one started. */
  #hasFollowed = false;

  constructor(init: OrchestratorInit) {
    const isOnDemand = init.leading === 'on-demand';
    const context = new OrchestratorContext(init);
    this.#context = context;
    const module = init.hasPolicyModule ? new ModulePlacer(context) : null;
    this.#placer = new Placer(context.state, context.observations, init, module, context.budget);
    this.#placer.subscribeTo(context.feed);
    this.#queue = new ReconcileQueue(context, this.#placer);
    this.#proposals = new ProposalTracker(context);
    this.#services = new ServiceDecider(context, this.#queue, this.#proposals);
    this.#serviceRounds = new Rounds(this.#services, this.#proposals);
    this.#features = (init.controllers ?? ORCHESTRATOR_FEATURES).flatMap(
      (feature) => feature.createController?.(context, () => this.viewContext(context.nowMs)) ?? [],
    );
    const self = context.self ?? null;
    this.#parent = new ParentSession({ software: init.software, self, isOnDemand });
    const deciders = [
      ...this.#features,
      new CleanupDecider(context, this.#parent, this.#features),
      new LabelDecider(context),
      new VolumeDecider(context),
      new TokenExpiryDecider(context),
    ];
    this.#allRounds = [
      this.#serviceRounds,
      ...deciders.map((decider) => new Rounds(decider, this.#proposals)),
    ];
    this.#parentReport = new ClusterStatus(context, this.#features);
    this.#snapshots = new Snapshots(context);
    const parts = { context, parent: this.#parent, queue: this.#queue, rounds: this.#allRounds };
    this.#role = isOnDemand ? new OnDemandRole(parts) : new StandingRole(context);
    this.#children = new ChildSessions(context, this.#role, this.#features);
    this.#siblings = new SiblingGrids(context);
    this.#handovers = new HandoverOrders(context);
  }

  get state(): OrchestratorState {
    return this.#context.state;
  }

  /**
   * Returns this replica's instance of a class, creating it on first use (see
   * `OrchestratorContext.local`).
   */
  local<Local extends object>(localClass: LocalClass<Local>): Local {
    return this.#context.local(localClass);
  }

  get leads(): boolean {
    return this.#context.leadership.leads;
  }

  /**
   * Whether children may have their sessions with this replica
   * (orchestrator/sessions-need-serving).
   */
  get isServing(): boolean {
    return this.#role.isServing;
  }

  /** Whether all children have connected, or have had the time to. */
  get areChildrenKnown(): boolean {
    return this.#context.areChildrenKnown;
  }

  /**
   * Whether this replica opens and keeps the session with the parent
   * (orchestrator/sessions-need-serving).
   */
  get ownsParentSession(): boolean {
    return this.#parent.isOurs;
  }

  /**
   * With leadership on demand and a parent: the replica that should lead next while the group is
   * quiesced. Null if that is this replica, or if any replica may lead.
   */
  get preferredLeader(): string | null {
    return this.#role.preferredLeader ?? null;
  }

  get reportsWhileQuiesced(): boolean {
    return this.#role.reportsWhileQuiesced ?? false;
  }

  /**
   * Whether this replica has known a leader since it started. Until then, it may lack the latest
   * committed entries.
   */
  get isInformed(): boolean {
    return this.#isInformed;
  }

  get logPosition(): { readonly index: number; readonly snapshotIndex: number } {
    return this.#snapshots.logPosition;
  }

  /** Asserts that the cached candidates are up to date, for simulation and tests. */
  assertPlacer(): void {
    this.#placer.assertFresh();
  }

  /** With leadership on demand: the report that this replica sends to the others. */
  peerReport(nowMs: number): PeerReport {
    const { observations, readings, uses } = this.#context;
    const observed = observations.peerReport(nowMs);
    const children = observed.children.map((child) => ({
      ...child,
      use: uses.of(child.name)?.latest(this.#context.nowMs) ?? undefined,
      readings: readings.reportOf(child.name, this.#context.nowMs),
    }));
    return this.#features.reduce<PeerReport>(
      (report, feature) => feature.completePeerReport?.(report) ?? report,
      { ...observed, children },
    );
  }

  /**
   * With leadership on demand: the replica that has the session with this child, unless it is this
   * replica.
   */
  viaOf(child: string): string | null {
    return this.#context.observations.children.get(child)?.via ?? null;
  }

  /** Whether the child is connected to this replica or to another one. */
  hasSession(child: string): boolean {
    return this.#context.observations.hasSession(child);
  }

  /** URLs of replicas for the children, in the order in which a child should try them. */
  orchestrators(): readonly string[] {
    return this.#role.orchestrators();
  }

  viewContext(nowMs: number): ViewContext {
    return this.#context.viewContext(nowMs, this.#queue.refusals);
  }

  /** The root's time at the latest input. */
  get referenceMs(): number {
    return this.#context.referenceClock.nowMs;
  }

  /**
   * Returns the view of a service's users, or null if the service does not exist or is not
   * self-organising.
   */
  usersOf(service: string, nowMs: number): ServiceUsersView | null {
    const found = this.state.services.get(service);
    return found ? serviceUsersView(found, this.viewContext(nowMs), this.#context.users) : null;
  }

  /** Where users find the service. Null if there is no such service. */
  directoryOf(service: string, nowMs: number): ServiceDirectory | null {
    const directory = serviceDirectory(service, this.viewContext(nowMs), this.#context.users);
    return directory === null || this.areChildrenKnown
      ? directory
      : { ...directory, isIncomplete: true };
  }

  /** Why no child could run the spec, even if it ran nothing else. Empty if some child could. */
  permanentShortfall(service: string, spec: ServiceSpec, nowMs: number): readonly RefusalView[] {
    const possible = this.#placer.checkSatisfiable(service, spec, nowMs);
    return possible.ok ? [] : possible.error;
  }

  /**
   * Returns a refusal if draining the child would leave a site without one of its services, and
   * null otherwise.
   */
  refuseOutage(child: string, nowMs: number): RequestRefusal | null {
    return refuseOutage(this.state, child, this.findPlaces(nowMs));
  }

  findPlaces(nowMs: number): Placer['placesOf'] {
    return (...asked) => {
      this.#placer.beginRound(nowMs); // otherwise it uses the candidates of the last round
      return this.#placer.placesOf(...asked);
    };
  }

  chooseMoveTarget(move: VolumeMove, nowMs: number): Result<string, string> {
    return chooseMoveTarget(this.state, this.#placer, move, nowMs);
  }

  surveyForRebalance(request: RebalanceRequest, nowMs: number): RebalanceSurvey {
    return surveyForRebalance(this.#context, this.#placer, request, nowMs);
  }

  eventsAfter(sequence: number): readonly EventView[] {
    return this.#context.eventsAfter(sequence);
  }

  /**
   * Copies the state and the observations now, and returns a function that builds a leader from
   * them, so that the caller can do other work in between. The copy continues the sessions with the
   * children, and shares only what never changes, such as their reports (ADR 0027).
   */
  fork(nowMs: number, changes: Partial<OrchestratorInit>): () => Orchestrator {
    const { init, observations, observingSinceMs } = this.#context;
    const copy = new Orchestrator({ ...init, leading: undefined, events: [], ...changes });
    // These records can be most of the state, and no decision depends on them.
    const { audit, decisions } = copy.state;
    const snapshot = JSON.stringify({ ...this.state.toJSON(), audit, decisions, remembered: [] });
    const observed = new Observations(() => true).copyFrom(observations);
    return () => {
      const context = copy.#context;
      context.beginStep(nowMs);
      copy.#snapshotRestored(snapshot, 0);
      copy.#leadershipChanged(ALONE);
      context.observingSinceMs = observingSinceMs;
      context.observations.copyFrom(observed);
      for (const child of observed.children.keys()) context.feed.childChanged(child);
      return copy;
    };
  }

  /**
   * `elapsedMs` is the monotonic time, which reveals steps of the wall clock. With `defersWork`,
   * decisions and the report to the parent wait for a later step, which the caller must provide.
   */
  step(
    nowMs: number,
    input: OrchestratorInput,
    elapsedMs?: number,
    defersWork = false,
  ): readonly OrchestratorEffect[] {
    this.#context.beginStep(nowMs, elapsedMs);
    this.#take(input);
    this.#context.parentContact.follow(this.#uplinkPhase, this.#context.clock.steadyMs);
    this.#children.sendDue();
    this.#handovers.sendDue();
    if (defersWork) return this.#context.takeEffects();
    if (!this.leads) this.#role.requestLeadIfNeeded?.();
    else if (!areAllHeld(this.state)) for (const rounds of this.#allRounds) rounds.decide(nowMs);
    const report = this.#parent.report(() => this.#statusForParent(), nowMs);
    if (report) this.#context.emit({ type: 'sendToParent', message: report });
    return this.#context.takeEffects();
  }

  get #uplinkPhase(): UplinkPhase {
    if (!this.#parent.isOpen) return 'offline';
    const isUpToDate = this.#parent.isUpToDate(this.state.upstream?.version ?? 0);
    return isUpToDate && !this.#proposals.hasEntriesFromParent ? 'current' : 'connecting';
  }

  #take(input: OrchestratorInput): void {
    switch (input.type) {
      case 'snapshotRestored':
        this.#snapshotRestored(input.snapshot, input.index);
        return;
      case 'snapshotContinued':
        this.#snapshots.continue();
        return;
      case 'entryCommitted':
        this.#entryCommitted(input.index, input.data, input.proposal);
        return;
      case 'leadershipChanged':
        this.#leadershipChanged(input.leadership);
        return;
      case 'proposalDropped':
        for (const rounds of this.#allRounds) rounds.dropped(input.proposal);
        this.#proposals.dropped(input.proposal, input.reason);
        return;
      case 'requestReceived':
        this.#proposals.proposeRequest(input);
        return;
      case 'childMessageReceived':
        this.#children.messageReceived(input.child, input.message);
        return;
      case 'childLinkClosed':
        this.#children.linkClosed(input.child);
        return;
      case 'childRefused':
        noticeRefusal(this.#context, input.peer);
        for (const feature of this.#features) feature.childRefused?.(input.peer);
        return;
      case 'peerReported':
        this.#role.peerReported?.(input.peer, input.report);
        for (const feature of this.#features) feature.peerReported?.(input.report);
        return;
      case 'peersConnected':
        this.#role.peersConnected?.(new Set(input.peers));
        return;
      case 'policyModuleAnswered':
        this.#placer.module?.scores.answered(input.answer);
        return;
      case 'uplinkOpened':
        this.#uplinkOpened(input.session);
        return;
      case 'uplinkMessageReceived':
        this.#desiredReceived(input.message);
        return;
      case 'uplinkClosed':
        this.#context.isParentConnected = false;
        this.#parent.closed();
        return;
      case 'timePassed':
        this.#context.noteLateness(input.lateMs ?? 0);
        this.#timePassed();
        return;
      case 'workContinued':
        this.#context.readings.continueRound();
        return;
      case 'operatorActed':
        // It is no effect of the request that last changed its subject.
        this.#context.addEvent({ ...input.event, partOf: '' });
        return;
      case 'portsClosed':
        this.#context.published.closedHere(input.ports);
        return;
      default:
        for (const feature of this.#features) feature.inputReceived?.(input);
    }
  }

  #snapshotRestored(snapshot: string, index: number): void {
    this.#context.clock.doubt();
    this.#children.disconnectAll();
    this.#snapshots.restored(snapshot, index);
    for (const feature of this.#features) feature.stateRestored?.();
    this.#context.resetObservations();
    this.#role.stateRestored?.();
  }

  #entryCommitted(index: number, data: string, proposal: number | undefined): void {
    this.#snapshots.finish();
    const logged = this.#serviceRounds.entryOf(proposal) ?? decodeCommand(data);
    const changes = apply(this.state, logged);
    if (proposal === undefined) this.#context.clock.compareWith(logged.atMs);
    if (proposal !== undefined) {
      for (const rounds of this.#allRounds) rounds.committed(proposal);
      this.#proposals.committed(proposal, changes.answer);
    }
    // Replayed entries publish no events, except for a manual recovery, which happened offline.
    const all = changes.nested.length > 0 ? changes.nested : [changes];
    if (this.#isReady) for (const one of all) this.#announce(one);
    else if (logged.command.type === 'recovered')
      this.#context.addOnce(changes.events, logged.atMs);
    if (changes.restartingChild !== null) {
      const { clock, nowMs, observations } = this.#context;
      // The lease of a replayed entry has usually expired long ago.
      const sinceMs = this.#isReady ? nowMs : nowMs - clock.ageOf(logged.atMs);
      observations.restartExpected(changes.restartingChild, sinceMs);
    }
    for (const one of all) this.#publish(one);
    this.#snapshots.entryApplied(index, data);
    // If the uplink has reconnected since these access changes were sent, restart it. The digest in
    // the new hello did not include them, so a revocation could otherwise be lost.
    if (logged.command.type === 'parentAccess' && this.#parent.hasReplaced(logged.command.session))
      this.#context.emit({ type: 'restartUplink', reason: 'users changed during the handshake' });
  }

  #announce({ events, hops }: AppliedChanges): void {
    const context = this.#context;
    if (this.leads) for (const hop of hops) context.emit({ type: 'hopped', hop });
    for (const event of events) context.addEvent(event, context.nowMs, !this.leads);
  }

  /** Notifies each part of the orchestrator about the changes that concern it. */
  #publish(changes: AppliedChanges): void {
    const context = this.#context;
    const children = this.#children;
    const { budget, feed } = context;
    budget.spend(RECORDS_PER_DECISION * changes.changedInstances.size);
    for (const id of changes.removedInstances) {
      context.observations.forgetInstance(id);
      feed.instanceRemoved(id);
    }
    for (const key of changes.removedServices) feed.serviceRemoved(key);
    context.published.entryApplied(changes);
    for (const feature of this.#features) feature.entryApplied?.(changes);
    for (const name of changes.changedResources)
      context.emit({ type: 'changed', kind: 'resource', name });
    for (const key of changes.changedServices) feed.serviceChanged(key);
    for (const id of changes.changedInstances) feed.instanceChanged(id);
    for (const id of changes.changedAssignments) feed.assignmentChanged(id);
    for (const child of changes.reassignedChildren) children.desiredChanged(child);
    if (changes.hasNewNodeContents) children.contents.changed();
    if (changes.capacityFreed) feed.capacityFreed();
    if (changes.groupChanged) children.groupChanged();
    for (const child of changes.changedChildren) {
      this.#role.childChanged?.(child);
      feed.childChanged(child);
    }
  }

  #leadershipChanged(leadership: Leadership): void {
    const { clock, leadership: before } = this.#context;
    this.#context.leadership = leadership;
    this.#isReady = true;
    this.#isInformed ||= leadership.leader !== null || leadership.leads;
    this.#hasFollowed ||= before.leader !== null && !before.leads;
    for (const rounds of this.#allRounds) rounds.resume();
    for (const feature of this.#features) feature.leadershipChanged?.();
    if (before.leads && !leadership.leads) this.#proposals.leadLost();
    this.#parent.leadershipChanged(leadership, clock.steadyMs);
    this.#role.leadershipChanged(before);
    if (before.leads || !leadership.leads) return;
    this.#services.leadTaken(this.#hasFollowed);
    this.#proposals.proposeFounding();
    this.#context.reconcileAll();
    this.#proposals.proposeFromParent(this.#parent, this.#features);
  }

  #uplinkOpened(session: string): void {
    this.#parentReport.sessionOpened();
    this.#context.diskQuotas.ofParent.clear();
    const hello = this.#parent.opened(session, () => this.#statusForParent(), this.#context.nowMs);
    if (!hello) return;
    const protocol = this.#context.protocol.announce();
    const access = digestOfEntries(this.state, this.state.access.inherited);
    const message = { ...hello, protocol, ...(access && { access }) };
    this.#context.emit({ type: 'sendToParent', message });
  }

  #desiredReceived(message: DesiredMessage): void {
    const problem = this.#parent.received(message);
    this.#context.isParentConnected = problem === null;
    if (problem === null) {
      this.#context.diskQuotas.ofParent.change(message.diskQuotas ?? []);
      if (message.clockMs !== undefined) this.#context.referenceClock.parentSent(message.clockMs);
      if (message.siblings) this.#siblings.received(message.siblings);
      if (message.handover) this.#handovers.received(message.handover);
      for (const feature of this.#features) feature.desiredReceived?.(message);
    } else this.#context.emit({ type: 'restartUplink', reason: problem });
    if (this.leads) this.#proposals.proposeFromParent(this.#parent, this.#features);
  }

  #timePassed(): void {
    const { nowMs, state } = this.#context;
    this.#proposals.timePassed();
    if (!this.#role.isObserving) return;
    this.#role.refreshChildrenOfPeers?.();
    this.#placer.timePassed(nowMs);
    for (const rounds of this.#allRounds) rounds.resume();
    this.#children.timePassed();
    this.#siblings.timePassed();
    this.#handovers.timePassed();
    this.#context.readings.timePassed(nowMs);
    this.#role.requestLeadForParent?.();
    if (this.#parent.isOpen && this.#context.protocol.hasChanged)
      this.#context.emit({ type: 'restartUplink', reason: 'the protocol version has changed' });
    this.#context.autoscaler.timePassed();
    this.#queue.timePassed(nowMs);
    for (const feature of this.#features) feature.timePassed?.();
    if (!this.#context.areChildrenKnown || this.#queue.isAnyWaiting)
      this.#parentReport.touchAll(state);
  }

  #statusForParent() {
    const { areChildrenKnown, nowMs } = this.#context;
    const candidates = () => this.#placer.reportedCandidatesAt(nowMs);
    return this.state.cache.during(() =>
      this.#parentReport.status(this.viewContext(nowMs), areChildrenKnown, candidates),
    );
  }
}
