/**
 * The decisions about one service in one round, as reconcile.ts makes them: what was decided so
 * far, and what the instances will be if all of it is committed.
 */

import { must } from '../../../core/base/assert.ts';
import { assignmentIdOf } from '../../../core/base/ids.ts';
import { idPrefixOf } from '../../../core/base/namespaces.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { mayHaveWork } from '../../../core/orchestrator/children/children.ts';
import { isMisplaced } from '../../../core/orchestrator/children/dedication.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type {
  Addition,
  AssignmentRecord,
  InstanceRecord,
  MigrationTarget,
  ServiceRecord,
  StopReason,
} from '../../../core/orchestrator/state/records.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { isStateful } from '../../../data/core/volumes.ts';
import { ownSpecOf, siblingsOf, someSibling } from '../../applications/core/members.ts';
import { isAwaitedRun, isJointUpdate, isLocalPlace } from '../../applications/core/switchover.ts';
import { awaitsSwitch, servingGenerationOf } from '../../maintenance/core/switches.ts';
import { canProgress } from '../../rollouts/core/availability.ts';
import { needsOldAddresses } from '../../rollouts/core/fixed-addresses.ts';
import { isUpdatingCopies } from '../../rollouts/core/site-progress.ts';
import { findResumedGeneration } from '../../rollouts/core/site-versions.ts';
import { stoppedBy } from '../../rollouts/core/stops.ts';
import { versionOf } from '../../rollouts/core/versions.ts';
import { isWithheld } from '../../scheduling/core/confidential.ts';
import type { PlacementRequest, PlacementResult } from '../../scheduling/core/placer.ts';
import { additionOfSuccessor } from '../../self-organising/core/destinations.ts';
import { holdersOf } from '../../update-locks/core/handshake.ts';
import { isUnaffected } from '../../values/core/rollouts.ts';
import { isFailureAccepted } from '../../waves/core/held-sites.ts';
import { keptOwnGeneration } from '../../waves/core/orders.ts';
import { type InstanceGroup, placementHintsOf, wantedCopies } from './assignments.ts';
import { currentGroupsOf, groupsOf, hasCurrentGroup } from './groups.ts';
import { placeOfInstance } from './instance-place.ts';
import type { ReconcileContext } from './reconcile-context.ts';

type Creation = Extract<Decision, { do: 'create' }>;
type PlaceOptions = Pick<PlacementRequest, 'isOptional' | 'place'>;

interface NewInstance {
  readonly target?: MigrationTarget | null;
  /** The child to avoid, because the replaced instance is moving away from it. */
  readonly avoid?: string | null;
  readonly place?: string | undefined;
  /**
   * Why and where a self-organising service adds the instance. Inherited from the replaced instance
   * by default.
   */
  readonly addition?: Addition | undefined;
  /**
   * Defaults to the replaced instance's generation while a canary is waiting, and to the current
   * generation otherwise.
   */
  readonly generation?: number;
  readonly isLive?: true;
}

/** Stop reasons for an instance that is serving clients, so its address is withdrawn first. */
const WITHDRAWING: readonly StopReason[] = ['updating', 'migrating', 'scaling', 'surplus', 'idle'];

export class ServicePlan {
  readonly decisions: Decision[];
  readonly service: ServiceRecord;
  readonly context: ReconcileContext;
  readonly group: InstanceGroup;
  /** The plan that this one is a part of (see `parts`), or else this plan. */
  readonly whole: ServicePlan;
  /** In a part of a plan: its assignment. */
  readonly assignment: AssignmentRecord | undefined;
  readonly spec: ServiceSpec;
  /** Whether the version may only be staged on the own nodes (maintenance/stage-only). */
  readonly awaitsSwitch: boolean;
  /** While the version awaits its switch: the generation for repairs, if there is one. */
  readonly servingGeneration: number | undefined;
  /** The spec that says where instances belong now. */
  readonly servingSpec: ServiceSpec;
  /**
   * The instances that were meant to be running at the start of the round. Those stopped during the
   * round are also in `stopped`.
   */
  readonly kept: readonly InstanceRecord[];
  readonly lost: Set<string>;
  readonly unplaced: Set<string>;
  readonly stopped: Set<string>;
  readonly adopted: Set<string>;
  /** Keyed by the instance that each successor replaces. */
  readonly successors: Map<string, InstanceRecord>;
  /** Instances that get a successor in this round (reconcile/one-successor). */
  readonly replacedNow: Set<string>;
  #siblings: readonly ServicePlan[] | undefined;
  /**
   * Whether an instance of each generation has been ready for long enough
   * (reconcile/prove-version-first).
   */
  readonly #provenGenerations: Map<number, boolean>;
  /** How many instances this round creates. Only `whole` counts them. */
  created = 0;

  /** `decisions` are the decisions so far, to which this plan adds its own. */
  constructor(
    service: ServiceRecord,
    context: ReconcileContext,
    group: InstanceGroup,
    decisions: Decision[],
    whole?: ServicePlan,
  ) {
    this.service = service;
    this.context = context;
    this.group = group;
    this.decisions = decisions;
    this.whole = whole ?? this;
    this.assignment = whole && group.assignments?.[0];
    this.spec = this.isOwn
      ? ownSpecOf(context.state, service)
      : must(service.specs.get(group.generation), 'present spec');
    const isGated = group.places ? this.isOwn : group.generation === service.generation;
    this.awaitsSwitch = whole?.awaitsSwitch ?? (isGated && awaitsSwitch(context.state, service));
    this.servingGeneration = this.awaitsSwitch ? servingGenerationOf(service) : undefined;
    this.servingSpec = service.specs.get(this.servingGeneration ?? 0) ?? this.spec;
    this.kept = group.instances.filter((instance) => instance.leaving === null);
    this.lost = whole?.lost ?? new Set();
    this.unplaced = whole?.unplaced ?? new Set();
    this.stopped = whole?.stopped ?? new Set();
    this.adopted = whole?.adopted ?? new Set();
    this.successors = whole?.successors ?? new Map();
    this.replacedNow = whole?.replacedNow ?? new Set();
    this.#provenGenerations = whole ? whole.#provenGenerations : new Map();
    for (const instance of whole ? [] : this.kept) {
      if (instance.lost) this.lost.add(instance.id);
      if (instance.replaces !== null && this.find(instance.replaces))
        this.successors.set(instance.replaces, instance);
    }
  }

  /**
   * The parts whose instances are counted separately: one for each of the parent's assignments, or
   * the plan itself for a service that was declared here. All parts share the plan's decisions.
   */
  get parts(): readonly ServicePlan[] {
    const { context, decisions, group, service } = this;
    const partOf = (assignment: AssignmentRecord) => {
      const replicas = wantedCopies(service, assignment);
      const instances = context.state.instancesOfAssignment(assignment.id);
      const own = { generation: group.generation, replicas, instances, assignments: [assignment] };
      return new ServicePlan(service, context, own, decisions, this);
    };
    return group.assignments?.map(partOf) ?? [this];
  }

  /** Plans for the current versions of the other members of the service's application. */
  get siblings(): readonly ServicePlan[] {
    const { context, service, whole } = this;
    whole.#siblings ??= siblingsOf(context.state, service).flatMap((one) => this.plansOf(one));
    return whole.#siblings;
  }

  get hasSiblings(): boolean {
    return someSibling(this.context, this.service, hasCurrentGroup);
  }

  /** A new plan for a member's counterpart of this group, or else for its current version. */
  plansOf(member: ServiceRecord): ServicePlan[] {
    const { context, decisions } = this;
    const own = this.isOwn && groupsOf(member, context.state).find((one) => one.places === 'own');
    return (own ? [own] : currentGroupsOf(context, member)).map(
      (group) => new ServicePlan(member, context, group, decisions),
    );
  }

  /** Whether this is the separate plan of the own nodes, which no rollout directs or judges. */
  get isOwn(): boolean {
    return this.group.places === 'own';
  }

  /** Whether the place belongs to this plan's group. */
  covers(place: string | undefined): boolean {
    return !this.group.places || this.isOwn === isLocalPlace(this.context.state, place);
  }

  /** The generation that the instances should run. */
  get generation(): number {
    return this.group.generation;
  }

  /** Looks up one of this service's instances that is meant to be running. */
  find(id: string): InstanceRecord | undefined {
    const found = this.context.state.instances.get(id);
    return found?.service === this.service.key && found.leaving === null ? found : undefined;
  }

  /**
   * Whether the instance's child can still report on it, so that waiting for a report makes sense.
   */
  mayReport({ child, lost }: InstanceRecord): boolean {
    return child !== null && !lost && this.context.observations.hasSession(child);
  }

  /** Whether the instance is neither stopped nor lost. */
  isHere({ id }: InstanceRecord): boolean {
    return !this.stopped.has(id) && !this.lost.has(id);
  }

  /** Whether a rollout should wait for this instance rather than skip it. */
  isUpdatable(instance: InstanceRecord): boolean {
    const isCurrent = this.hasCurrentVersion(instance);
    if (isCurrent && isUnaffected(this.context.state, instance)) return false;
    if (isCurrent && isFailureAccepted(this.context.state, instance)) return false;
    return this.isHere(instance) && canProgress(this.context, instance, isCurrent);
  }

  /** Whether the instance is on an own node, where nothing changes before the switch. */
  isBeforeSwitch({ child, place }: InstanceRecord): boolean {
    return this.awaitsSwitch && isLocalPlace(this.context.state, child ?? place);
  }

  /** Whether the instance has the new version, and must not start before the switch. */
  isHeld(instance: InstanceRecord): boolean {
    return this.isBeforeSwitch(instance) && instance.generation === this.generation;
  }

  placeOf(instance: InstanceRecord): string | undefined {
    return placeOfInstance(this.context.state, this.spec, instance);
  }

  /** Whether the instance cannot move, because its data is on its child. */
  isBound(instance: InstanceRecord): boolean {
    return isBoundToData(this.context.state, instance);
  }

  /** Whether the instances of the current version keep data on their nodes. */
  get isStateful(): boolean {
    return isStateful(this.context.state, this.service.key, this.spec);
  }

  /** Whether an update stops the old instance before it starts the new one. */
  get isStopFirst(): boolean {
    const { order, strategy } = this.spec.update;
    // A canary starts beside the old instances, unless it needs their data.
    const isOrdered = order === 'stop-first' && !this.isCanaryWaiting;
    if (isOrdered || strategy === 'recreate' || this.isStateful) return true;
    return needsOldAddresses(this) || isAwaitedRun(this);
  }

  /** Whether a canary update is waiting to be promoted by the user. */
  get isCanaryWaiting(): boolean {
    const { generation, owner, promoted } = this.service;
    // A cluster needs no promotion, because its parent chooses the canary.
    if (owner === 'parent' || this.isOwn) return false;
    return this.spec.update.strategy === 'canary' && promoted !== generation;
  }

  isReady(instance: InstanceRecord): boolean {
    return !this.lost.has(instance.id) && this.context.observations.isReady(instance);
  }

  /** Whether the instance has the current version, or will have it after this round. */
  hasCurrentVersion({ id, generation }: InstanceRecord): boolean {
    return generation === this.generation || this.adopted.has(id);
  }

  /**
   * Whether the instance is ready and its version has proven itself
   * (reconcile/prove-version-first).
   */
  isProven(instance: InstanceRecord): boolean {
    if (!this.isReady(instance) || isUpdatingCopies(instance, this.context.observations))
      return false;
    const { generation } = instance;
    const known = this.#provenGenerations.get(generation);
    if (known !== undefined) return known;
    if (versionOf(this.service, generation)?.outcome === 'worked') return true;
    const { observations, state } = this.context;
    const { provenAfter } = state.specOf(instance).update;
    const all = this.whole.kept.filter((other) => other.generation === generation);
    // A site that a change of values has left alone says nothing about the new values.
    const changed = all.filter((other) => !isUnaffected(state, other));
    const isProven = (changed.length > 0 ? changed : all).some((other) =>
      observations.isProven(other, provenAfter),
    );
    this.#provenGenerations.set(generation, isProven);
    return isProven;
  }

  /** Whether the instance is replaced when it is lost. */
  isReplaceable(instance: InstanceRecord): boolean {
    const { replace } = this.context.state.specOf(instance).disconnect;
    return replace && !this.isBound(instance) && !this.isStoppedByOperator(instance);
  }

  /** Whether an operator has stopped the instance (stops/keep-place). */
  isStoppedByOperator(instance: InstanceRecord): boolean {
    return stoppedBy(this.context, instance) !== undefined;
  }

  /**
   * Whether this instance is replacing one that still counts towards the desired number of
   * instances, in which case this one does not count yet.
   */
  isSuccessor({ replaces }: InstanceRecord): boolean {
    const old = this.find(replaces ?? '');
    return old !== undefined && !this.stopped.has(old.id) && !this.isBeingReplaced(old);
  }

  /** Whether the instance is lost and another child may take over. */
  isBeingReplaced(instance: InstanceRecord): boolean {
    if (!this.lost.has(instance.id) || !this.isReplaceable(instance)) return false;
    return (this.placeOf(instance) ?? OWN_NODES) === OWN_NODES;
  }

  lostWithoutSuccessor(): InstanceRecord | null {
    if (this.lost.size === 0) return null;
    const found = this.kept.find(
      (instance) =>
        this.lost.has(instance.id) &&
        !this.isHeld(instance) &&
        !this.successors.has(instance.id) &&
        !this.replacedNow.has(instance.id) &&
        this.isReplaceable(instance),
    );
    return found ?? null;
  }

  /**
   * Instances in the order in which they are kept: ready ones first, then those with the current
   * version, then the oldest.
   */
  byUsefulness(): InstanceRecord[] {
    const rank = (instance: InstanceRecord) =>
      (instance.child === null ? 0 : this.isReady(instance) ? 2 : 1) * 2 +
      (this.hasCurrentVersion(instance) ? 1 : 0);
    return this.kept.toSorted(
      (a, b) => rank(b) - rank(a) || a.createdAtMs - b.createdAtMs || (a.id < b.id ? -1 : 1),
    );
  }

  /** Instances that are stopping for lack of users, but may have gained some in the meantime. */
  get waitingForUsers(): readonly InstanceRecord[] {
    return this.group.instances.filter(
      ({ id, leaving }) => leaving === 'idle' && !this.stopped.has(id),
    );
  }

  /**
   * Immediately stops one instance that is waiting for its last user. Returns false if there is
   * none.
   */
  endWaiting(leaving: StopReason): boolean {
    const [first] = this.waitingForUsers;
    if (!first) return false;
    this.stop(first, leaving);
    return true;
  }

  /** Whether the instance has to leave its child, which is drained or dedicated to others. */
  isDraining(instance: InstanceRecord): boolean {
    const { state } = this.context;
    const member = state.children.get(instance.child ?? '');
    return member !== undefined && (!mayHaveWork(member) || isMisplaced(state, instance));
  }

  /** Whether the round has used up its budget of decisions (reconcile/bounded-round). */
  get isFull(): boolean {
    return this.decisions.length >= this.context.placementBudget;
  }

  get mayPlaceMore(): boolean {
    return !this.isFull && !this.context.isAwaitingScores();
  }

  create(
    replaces: InstanceRecord | null,
    {
      target = null,
      avoid = null,
      addition = replaces && this.spec.selfOrganising
        ? additionOfSuccessor(replaces, this.context.observations)
        : undefined,
      place = replaces ? this.placeOf(replaces) : undefined,
      generation = this.generationFor(replaces, place),
      isLive,
    }: NewInstance = {},
  ): void {
    const { key, specs } = this.service;
    const { id, number } = this.#nextInstance(replaces);
    // Ignore `avoid` if there is an explicit target, because that may be another node in the
    // instance's current cluster.
    const effectiveAvoid =
      target !== null && (target.cluster !== null || target.node !== null) ? null : avoid;
    const request = {
      service: key,
      instance: id,
      replaces: replaces?.id ?? null,
      target,
      avoid: effectiveAvoid,
      place,
      addition,
    };
    // During a hold, a move may get the version that serves instead of the one that was sent.
    const isHeldMove = avoid !== null && generation !== this.generation;
    const isUpdate =
      replaces !== null &&
      this.isHere(replaces) &&
      replaces.generation !== generation &&
      !isHeldMove;
    const { state } = this.context;
    const instance = { id, service: key, target, addition };
    const isOrdered = state.assignmentOf(instance)?.isStaging || (isUpdate && this.isStopFirst);
    // `startArrival` would stop an arrival that is kept on an earlier version.
    const isArrival = this.service.isArriving === true && generation === this.generation;
    const isNew = isUpdate || (replaces === null && isArrival);
    // The place is checked first, because `isJointUpdate` visits the instances of all members.
    const mustWait = () =>
      this.awaitsSwitch
        ? generation === this.generation
        : isNew && (isJointUpdate(this) || (isUpdate && holdersOf(state, this.service).length > 0));
    const isJoint = !isOrdered && isLocalPlace(state, replaces?.child ?? place) && mustWait();
    const [isStaging, startsBeside] = [isOrdered || isJoint || undefined, isJoint || undefined];
    // A staging instance is created unplaced. The next round places it, possibly where the old
    // instance runs.
    const spec = must(specs.get(generation), 'spec');
    const hinted = { ...request, ...placementHintsOf(state, instance) };
    let found = isStaging ? null : this.context.findPlace(spec, hinted);
    // An update first tries the place of the old instance, so `placeInstance` preempts for it.
    if (!isStaging && !isUpdate && !isLive) found ??= this.context.findPreemption(spec, hinted);
    if (!found && this.context.isAwaitingScores()) return;
    const numbers = { number, generation, replaces: replaces?.id ?? null };
    this.#decideCreation(request, found, numbers, { isLive, isStaging, startsBeside });
    if (replaces) this.replacedNow.add(replaces.id);
    this.whole.created += 1;
  }

  /**
   * Creates an instance that is missing, or that replaces the lost instance `lost`. An earlier
   * generation is only used if it has a place right now.
   */
  createMissing(
    lost: InstanceRecord | null,
    options: Pick<NewInstance, 'addition' | 'place'>,
  ): void {
    if (!lost && !this.context.mayAddInstance()) return;
    const generation = this.awaitsSwitch ? undefined : findResumedGeneration(this);
    if (generation === undefined || !this.tryCreate(lost, generation, { place: options.place }))
      this.create(lost, options);
  }

  /** Creates an instance only if it has a place right now, and returns whether it has. */
  tryCreate(old: InstanceRecord | null, generation: number, how: PlaceOptions): boolean {
    if (!old && how.isOptional && !this.context.mayAddInstance()) return false;
    const { key: service, specs } = this.service;
    const { id, number } = this.#nextInstance(old);
    const avoid = old && this.isHere(old) ? old.child : null;
    const request = { service, instance: id, target: null, avoid, ...how };
    const found = this.context.tryPlace(must(specs.get(generation), 'spec'), request);
    if (!found) return false;
    this.#decideCreation(request, found, { number, generation, replaces: old?.id ?? null });
    if (old) this.replacedNow.add(old.id);
    return true;
  }

  /** Creates an instance at a site without a search, because the site checks whether it fits. */
  createAt(site: string): void {
    const { generation, service, spec } = this;
    const { id, number } = this.#nextInstance(null);
    const place = isForEachPlace(spec) ? site : undefined;
    const request = { service: service.key, instance: id, target: null, avoid: null, place };
    this.#decideCreation(request, { child: site }, { number, generation, replaces: null });
  }

  /**
   * Adds an instance at a location that satisfies `addition`. Returns false if there is no such
   * location.
   */
  add(addition: Addition, avoid: string | null): boolean {
    if (!this.context.mayAddInstance()) return false;
    const { key, specs } = this.service;
    const generation = this.generationFor(null);
    const { id, number } = this.#nextInstance(null);
    const request = { service: key, instance: id, target: null, avoid, addition };
    const found = this.context.tryPlace(must(specs.get(generation), 'spec'), request);
    if (!found) return this.context.isAwaitingScores();
    this.#decideCreation(request, found, { number, generation, replaces: null });
    return true;
  }

  #decideCreation(
    request: PlacementRequest,
    found: Partial<PlacementResult> | null,
    numbers: Pick<Creation, 'number' | 'generation' | 'replaces'>,
    how: Pick<Creation, 'isLive' | 'isStaging' | 'startsBeside'> = {},
  ): void {
    const { addition, avoid, instance: id, place, service, target } = request;
    const { child = null, displaces, facts: seen } = found ?? {};
    const { generation, number, replaces } = numbers;
    this.decisions.push({
      do: 'create',
      id,
      number,
      service,
      generation,
      replaces,
      target,
      avoid,
      place,
      addition,
      ...how,
      child,
      displaces,
      seen,
    });
  }

  #nextInstance(replaces: InstanceRecord | null): { readonly id: string; readonly number: number } {
    const { key } = this.service;
    const assignment = replaces ? assignmentIdOf(replaces.id) : this.assignment?.id;
    const number = this.context.nextNumber();
    const prefix = assignment === undefined ? `${idPrefixOf(key)}-` : `${assignment}.`;
    return { id: `${prefix}${number}`, number };
  }

  /**
   * Chooses the generation of a new instance. Until a canary is promoted, only the canary itself
   * gets the new version.
   */
  generationFor(replaces: InstanceRecord | null, place?: string): number {
    const { context, generation, service } = this;
    const kept = isLocalPlace(context.state, place) && keptOwnGeneration(context.state, service);
    // An instance that only moves keeps its version, or its successor would count as an update.
    if (kept) return replaces?.stays ? replaces.generation : kept;
    if (!this.isCanaryWaiting) return this.servingGeneration ?? generation;
    const old = replaces ?? this.kept.find((one) => !this.hasCurrentVersion(one));
    return old?.generation ?? generation;
  }

  /**
   * Moves the instance to the current generation without replacing it
   * (reconcile/keep-unchanged-program).
   */
  adopt(instance: InstanceRecord, how: { readonly isUnsent?: true } = {}): void {
    if (this.isWithheldFrom(instance)) return;
    const { id } = instance;
    this.adopted.add(id);
    this.decisions.push({ do: 'adopt', instance: id, generation: this.generation, ...how });
  }

  /** Whether the instance's child lacks a confirmed label that the current version needs. */
  isWithheldFrom({ child }: InstanceRecord): boolean {
    return isWithheld(this.context.state, this.spec, this.service, child);
  }

  /** Stops the instance immediately, without first withdrawing its address. */
  stop(instance: InstanceRecord, leaving: StopReason): void {
    if (this.stopped.has(instance.id)) return;
    this.stopped.add(instance.id);
    this.decisions.push({ do: 'stop', instance: instance.id, leaving });
  }

  /**
   * Stops the instance gracefully. If it may have clients, its address is withdrawn first and it
   * stops a little later (reconcile/unpublish-before-stop).
   */
  withdraw(instance: InstanceRecord, leaving: StopReason): void {
    if (this.stopped.has(instance.id)) return;
    const hasClients =
      WITHDRAWING.includes(leaving) &&
      this.context.state.specOf(instance).ports.length > 0 &&
      this.isReady(instance);
    if (!hasClients) {
      this.stop(instance, leaving);
      return;
    }
    this.stopped.add(instance.id);
    this.decisions.push({ do: 'stop', instance: instance.id, leaving, isWithdrawn: true });
  }

  /** Stops the instance's successor, because the instance is no longer being replaced. */
  dropSuccessorOf({ id }: InstanceRecord): void {
    const successor = this.successors.get(id);
    if (!successor) return;
    this.withdraw(successor, 'surplus');
    this.successors.delete(id);
  }
}
