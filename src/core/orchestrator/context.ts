/** What the parts of one orchestrator share: its state, its observations, and the current step. */

import type { FeatureEffect } from '../../features/orchestrator.ts';
import { Autoscaler } from '../../services/autoscaling/core/autoscaler.ts';
import { ReferenceClock } from '../../services/conditions/core/reference-clock.ts';
import { PublishedPorts } from '../../services/connections/core/published-ports.ts';
import { isMetered } from '../../services/links/core/declared-links.ts';
import { ParentContact } from '../../services/maintenance/core/parent-contact.ts';
import { UserContext } from '../../services/self-organising/core/user-context.ts';
import { ClockHistory } from '../base/clock-history.ts';
import { LatestByOwner } from '../base/collections/latest-by-owner.ts';
import { limits } from '../base/limits/limits.ts';
import { RULES } from '../kinds/rules.ts';
import type { Leadership } from '../model/messages/leadership.ts';
import type { PlaceValues } from '../model/spec/templates.ts';
import type { EventView } from '../model/views/views.ts';
import { DiskQuotaSender } from './children/disk-quota-sender.ts';
import { isSilent } from './children/failure-detection.ts';
import { Observations } from './children/observations.ts';
import type { OrchestratorEffect, OrchestratorInit } from './contract.ts';
import { GroupProtocol } from './leadership/group-protocol.ts';
import { ChangeFeed } from './state/change-feed.ts';
import type { NewEvent } from './state/changes.ts';
import { traceOf } from './state/open-traces.ts';
import { OrchestratorState } from './state/state.ts';
import { StepBudget } from './step-budget.ts';
import { NodeUses } from './views/node-uses.ts';
import { ReadingSums } from './views/reading-sums.ts';
import type { ViewContext } from './views/views.ts';

/** How long an orchestrator gives its children to connect after it begins to observe. */
const CONNECT_WITHIN_MS = 10_000;

/**
 * `timePassed` arrives every half second, so a longer gap means that this process was suspended.
 */
const GAP_MS = 2_000;
/** A timer that is later than this shows that the process is overloaded. */
const TIMER_LATENESS_MS = 100;

/** A class of which each replica has one instance in memory. See `OrchestratorContext.local`. */
export type LocalClass<Local extends object> = new (context: OrchestratorContext) => Local;

export class OrchestratorContext {
  readonly init: OrchestratorInit;
  readonly state: OrchestratorState;
  readonly observations: Observations;
  /** Durations since a timestamp come from `clock.ageOf`, because the wall clock may be set. */
  readonly clock = new ClockHistory();
  readonly referenceClock = new ReferenceClock(this.clock);
  readonly parentContact = new ParentContact();
  readonly feed = new ChangeFeed();
  readonly protocol = new GroupProtocol(this);
  readonly diskQuotas = new DiskQuotaSender(this);
  readonly budget: StepBudget;
  readonly users: UserContext;
  readonly autoscaler: Autoscaler;
  readonly uses: NodeUses;
  readonly readings: ReadingSums;
  readonly published: PublishedPorts;
  isParentConnected = false;
  /** Whether the timer of the last tick was late. */
  isOverloaded = false;
  leadership: Leadership = { leads: false, term: 0, leader: null };
  /** The time of the current input. */
  nowMs = 0;
  /** When this replica began to observe its children. 0 before that. */
  observingSinceMs = 0;
  readonly #events = new LatestByOwner<EventView>(limits.events, limits.eventsPerSubject);
  readonly #locals = new Map<LocalClass<object>, object>();
  #nextEvent = 1;
  /** The total time for which this process was suspended since the last `timePassed`. */
  #gapsMs = 0;
  /**
   * The number of children when all were last found to be connected. Caching it saves a loop over
   * the children in most steps.
   */
  #connectedChildren = 0;
  #effects: OrchestratorEffect[] = [];

  constructor(init: OrchestratorInit) {
    this.init = init;
    this.budget = new StepBudget(init.recordsPerStep);
    this.state = new OrchestratorState(init.hash);
    this.users = new UserContext(this.feed, init.positionOf);
    this.uses = new NodeUses(this.state, this.feed);
    this.observations = new Observations((id) => this.state.instances.has(id));
    this.readings = new ReadingSums(this);
    this.autoscaler = this.local(Autoscaler);
    this.published = new PublishedPorts(this);
    for (const event of init.events ?? []) {
      this.#events.push(event.subject, event);
      this.#nextEvent = event.sequence + 1;
    }
    this.feed.subscribe({
      serviceChanged: (key) => this.#viewChanged('service', key),
      assignmentChanged: (id) => {
        if (!this.state.serviceOfAssignment(id)) this.users.forgetAssignment(id);
      },
      serviceRemoved: (key) => {
        this.users.forgetService(key);
        this.#viewChanged('service', key);
      },
      refusalsChanged: (service, instance) => {
        if (instance !== undefined) this.#instanceChanged(instance);
        this.#viewChanged('service', service);
      },
      instanceChanged: (id) => this.#instanceChanged(id),
      instanceRemoved: (id) => this.#viewChanged('instance', id),
      childChanged: (name) => this.#viewChanged('child', name),
    });
  }

  /**
   * Returns this replica's instance of a class, and creates it on first use. A feature keeps data
   * here that is not replicated, and that its controller shares with its views or routes.
   */
  readonly local = <Local extends object>(localClass: LocalClass<Local>): Local => {
    if (!this.#locals.has(localClass)) this.#locals.set(localClass, new localClass(this));
    return this.#locals.get(localClass) as Local;
  };

  get self(): string | undefined {
    return this.init.replica?.name;
  }

  /**
   * This orchestrator's name and labels, which fill in the `${cluster.*}` templates of services on
   * its nodes.
   */
  get placeValues(): PlaceValues {
    return { name: this.state.name, labels: this.init.labels ?? {} };
  }

  /**
   * Advances the clock for a new step. A long gap since the previous step does not count as
   * silence, because children could not be heard during it (orchestrator/count-observed-silence).
   */
  beginStep(nowMs: number, elapsedMs?: number): void {
    const stepMs = this.clock.read(nowMs, elapsedMs);
    if (this.observingSinceMs !== 0) this.observingSinceMs += stepMs;
    const gapMs = nowMs - this.nowMs;
    const isGap = this.nowMs !== 0 && (gapMs > GAP_MS || gapMs < 0);
    this.nowMs = nowMs;
    if (!isGap) return;
    this.#gapsMs += Math.max(0, gapMs);
    this.observations.shiftClock(gapMs);
    this.feed.childrenChanged(nowMs);
  }

  /**
   * Keeps the time by which a timer was late from counting as silence
   * (orchestrator/count-observed-silence). An overloaded orchestrator has no gaps between its
   * steps, but reads each link rarely, so heartbeats and new connections may be waiting unread.
   */
  noteLateness(lateMs: number): void {
    this.isOverloaded = lateMs > TIMER_LATENESS_MS;
    const busyMs = lateMs - this.#gapsMs;
    this.#gapsMs = 0;
    if (busyMs <= TIMER_LATENESS_MS) return;
    const busySinceMs = this.nowMs - busyMs;
    for (const link of this.observations.children.values()) {
      const isAwaited = link.session !== null || link.isInOutage || !isSilent(link, busySinceMs);
      if (isAwaited) link.lastHeardMs = Math.min(this.nowMs, link.lastHeardMs + busyMs);
    }
  }

  viewContext(nowMs: number, refusals: ViewContext['refusals']): ViewContext {
    const { local, observations, published, readings, state, uses } = this;
    return { state, observations, published, uses, readings, refusals, rules: RULES, local, nowMs };
  }

  emit(effect: OrchestratorEffect): void {
    this.#effects.push(effect);
  }

  emitForFeature(effect: FeatureEffect): void {
    this.emit({ type: 'featureEffect', effect });
  }

  takeEffects(): readonly OrchestratorEffect[] {
    if (this.budget.endStep()) this.emit({ type: 'continueWork' });
    const effects = this.#effects;
    this.#effects = [];
    return effects;
  }

  addEvent({ level, subject, message, partOf }: NewEvent, atMs = this.nowMs, isEcho = false): void {
    const event = { level, subject, message, sequence: this.#nextEvent++, atMs };
    this.#events.push(subject, event);
    const trace = traceOf(this.state, partOf ?? subject, atMs);
    this.emit({ type: 'happened', event, trace, isEcho });
  }

  /** Adds events unless they already exist, for a log entry that is replayed after each restart. */
  addOnce(events: readonly NewEvent[], atMs: number): void {
    for (const event of events) if (!this.hasEvent(event, atMs)) this.addEvent(event, atMs);
  }

  hasEvent({ subject, message }: Omit<NewEvent, 'level'>, sinceMs: number): boolean {
    return this.#events.of(subject).some((one) => one.message === message && one.atMs >= sinceMs);
  }

  eventsAfter(sequence: number): readonly EventView[] {
    const events = this.#events.all().filter((event) => event.sequence > sequence);
    return events.sort((one, other) => one.sequence - other.sequence);
  }

  /** Drops all observations. Children have to say hello again. */
  resetObservations(): void {
    this.observations.reset();
    this.#connectedChildren = 0;
    this.feed.observationsReset();
  }

  /** Starts observing the children. From now on, a child that does not connect counts as silent. */
  beginObserving(): void {
    this.observingSinceMs = this.nowMs;
    for (const child of this.state.children.keys()) {
      const link = this.observations.getOrCreate(child, this.observingSinceMs);
      if (!link.hasConnected) link.isMetered = isMetered(this.state, child);
    }
    this.reconcileAll();
  }

  reconcileAll(): void {
    for (const key of this.state.services.keys()) this.feed.serviceChanged(key);
  }

  /** Whether all children have connected, or have had the time to. */
  get areChildrenKnown(): boolean {
    if (this.nowMs - this.observingSinceMs > CONNECT_WITHIN_MS) return true;
    const { children } = this.observations;
    if (children.size !== this.#connectedChildren)
      for (const link of children.values()) if (!link.hasConnected) return false;
    this.#connectedChildren = children.size;
    return children.size > 0;
  }

  /**
   * Marks the instance's view as changed, and also that of the instance it replaces, which shows
   * where its successor is or why it cannot be placed.
   */
  #instanceChanged(id: string): void {
    this.#viewChanged('instance', id);
    const replaced = this.state.instances.get(id)?.replaces ?? null;
    if (replaced !== null && this.state.instances.has(replaced))
      this.#viewChanged('instance', replaced);
  }

  #viewChanged(kind: 'service' | 'instance' | 'child', name: string): void {
    this.emit({ type: 'changed', kind, name });
  }
}
