/**
 * Limits the work of searches that find no place (ADR 0012). They produce no decision, so the size
 * of a round does not limit them.
 *
 * Invariants:
 *  - reconcile/search-once: Equivalent instances share one failed search, until one is placed.
 *  - reconcile/resume-searches: A pass over the waiting instances of a service may take several
 *    steps. It tries each instance, and is repeated only if the service was touched meanwhile.
 */

import { assignmentIdOf } from '../../../core/base/ids.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { type Result, refused } from '../../../core/base/result.ts';
import { hostFoldersOf } from '../../../core/model/spec/host-folders.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { StepBudget } from '../../../core/orchestrator/step-budget.ts';
import { isStateful } from '../../../data/core/volumes.ts';
import type { PlacementRequest, PlacementResult, Placer } from '../../scheduling/core/placer.ts';

interface FailedSearchesComponents {
  readonly state: OrchestratorState;
  readonly observations: Observations;
  readonly budget: StepBudget;
}

interface WaitingPass {
  /** The instances that have found no place in this pass. They keep their reasons. */
  readonly failed: Set<string>;
  /** Whether the service was touched after the pass began, so that these may fit now. */
  isOutdated: boolean;
}

export class FailedSearches {
  readonly #components: FailedSearchesComponents;
  readonly #placer: Placer;
  /** The passes that continue in a later step, by service. The longest waiting comes first. */
  readonly #unfinished = new Map<string, WaitingPass>();
  /** The services that have had their turn in this round. */
  readonly #served = new Set<string>();
  /** The refusals of this turn, by `#kindOf`. */
  readonly #refusals = new Map<string, { spec: ServiceSpec; refusals: readonly RefusalView[] }>();
  /** The placer returns the same list again if it did not have to search. */
  readonly #charged = new WeakSet<readonly RefusalView[]>();
  #pass: WaitingPass = { failed: new Set(), isOutdated: false };
  #turn = { isInGroup: false, hasSearched: false, isCutShort: false };
  /** The records that failed searches have examined, in this round and for the current instance. */
  #examined = { inRound: 0, forInstance: 0 };
  #nowMs = 0;

  constructor(components: FailedSearchesComponents, placer: Placer) {
    this.#components = components;
    this.#placer = placer;
  }

  get isAnyUnfinished(): boolean {
    return this.#unfinished.size > 0;
  }

  /** The services whose pass is unfinished, except those that have had a turn in this round. */
  listUnfinished(): readonly string[] {
    return [...this.#unfinished.keys()].filter((key) => !this.#served.has(key));
  }

  forget(service: string): void {
    this.#unfinished.delete(service);
  }

  reset(): void {
    this.#unfinished.clear();
  }

  beginRound(nowMs: number): void {
    this.#nowMs = nowMs;
    this.#examined.inRound = 0;
  }

  endRound(): void {
    this.#served.clear();
  }

  /** Returns whether the turn continues a pass in which some instance has found no place. */
  beginTurn(service: string, how: { isTouched: boolean; isInGroup: boolean }): boolean {
    const begun = this.#unfinished.get(service);
    if (begun && begun.failed.size > 0 && how.isTouched) begun.isOutdated = true;
    this.#pass = begun ?? { failed: new Set(), isOutdated: false };
    this.#turn = { isInGroup: how.isInGroup, hasSearched: false, isCutShort: false };
    this.#served.add(service);
    this.#refusals.clear();
    return this.#pass.failed.size > 0;
  }

  /**
   * Returns whether the service needs another turn. `isInterrupted` says that this one ended early
   * for another reason, such as a full round.
   */
  endTurn(service: string, isInterrupted: boolean): boolean {
    const { isCutShort } = this.#turn;
    const wasUnfinished = this.#unfinished.delete(service);
    if (isCutShort || (wasUnfinished && isInterrupted)) this.#unfinished.set(service, this.#pass);
    else if (this.#pass.isOutdated)
      this.#unfinished.set(service, { failed: new Set(), isOutdated: false });
    else return false;
    if (isCutShort || !isInterrupted) this.#components.budget.continueLater();
    return true;
  }

  /** Whether to look for a place for this waiting instance in this turn. */
  mayTry(instance: string): boolean {
    if (this.#pass.failed.has(instance)) return false;
    this.#examined.forInstance = 0;
    this.#turn.isCutShort =
      this.#turn.hasSearched && this.#examined.inRound >= limits.failedSearchRecords;
    return !this.#turn.isCutShort;
  }

  noteFailure(instance: string): void {
    this.#pass.failed.add(instance);
    this.#turn.hasSearched ||= this.#examined.forInstance > 0;
  }

  /** A placement changes what the next instance is offered, for example which volumes are free. */
  notePlacement(): void {
    this.#refusals.clear();
  }

  findPlace(
    spec: ServiceSpec,
    request: PlacementRequest,
  ): Result<PlacementResult, readonly RefusalView[]> {
    const kind = this.#kindOf(request);
    const known = kind === null ? undefined : this.#refusals.get(kind);
    if (known?.spec === spec) return refused(known.refusals);
    const found = this.#placer.findPlace(spec, request);
    if (found.ok) this.notePlacement();
    else if (found.error.length > 0) {
      if (kind !== null) this.#refusals.set(kind, { spec, refusals: found.error });
      this.#charge(spec, request.service, found.error);
    }
    return found;
  }

  /** Equal for the equivalent instances of a spec. Null if the instance has its own constraints. */
  #kindOf(request: PlacementRequest): string | null {
    const { addition, avoid, instance, isOptional, place, replaces, target } = request;
    const { observations, state } = this.#components;
    // In a `near` group, each instance is given a child of its own.
    if (this.#turn.isInGroup || addition || avoid || replaces || target) return null;
    if (observations.refusalsOf(instance, this.#nowMs).length > 0) return null;
    // An instance that is being created has one more rival for free volumes than an existing one.
    const record = state.instances.get(instance);
    return [place, isOptional, assignmentIdOf(instance), !record, record?.isStaging].join(' ');
  }

  #charge(spec: ServiceSpec, service: string, refusals: readonly RefusalView[]): void {
    if (this.#charged.has(refusals)) return;
    this.#charged.add(refusals);
    const { budget, state } = this.#components;
    // These searches visit every child and every replica, even if only one child refuses.
    const isWide =
      spec.application !== undefined ||
      isStateful(state, service, spec) ||
      hostFoldersOf(spec).length > 0;
    const records = isWide ? state.children.size + state.countOf(service) : refusals.length;
    this.#examined.inRound += records;
    this.#examined.forInstance += records;
    budget.spend(records);
  }
}
