/** What the reconciler may ask of its orchestrator while it decides on one service. */
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { PlacementFacts } from '../../../core/model/views/decisions.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import type { Observations } from '../../../core/orchestrator/children/observations.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { Demand } from '../../../core/placement/requirement.ts';
import type { Autoscaler } from '../../autoscaling/core/autoscaler.ts';
import type { PlacementRequest, PlacementResult } from '../../scheduling/core/placer.ts';
import type { UserContext } from '../../self-organising/core/user-context.ts';
import type { FailedSearches } from './failed-searches.ts';
import type { Places } from './places.ts';

export interface ReconcileContext extends Pick<OrchestratorContext, 'clock' | 'local' | 'nowMs'> {
  readonly state: OrchestratorState;
  readonly observations: Observations;
  /** See `OrchestratorInit.minParallel`. */
  readonly minParallel?: number | undefined;
  /** How long a child that has not connected yet may stay offline. */
  readonly unseenLostAfterMs: number;
  /**
   * Finds a child for an instance. Returns null if none fits, in which case the queue records the
   * reasons.
   */
  readonly findPlace: (spec: ServiceSpec, request: PlacementRequest) => PlacementResult | null;
  /**
   * After `findPlace` has failed: finds a child on which the instance fits by preempting others.
   * With `vacated`, only the child of that instance is considered, which stops first.
   */
  readonly findPreemption: (
    spec: ServiceSpec,
    request: PlacementRequest,
    vacated?: InstanceRecord,
  ) => PlacementResult | null;
  /** Spreads the searches for waiting instances over steps (reconcile/resume-searches). */
  readonly searches: Pick<FailedSearches, 'mayTry' | 'noteFailure'>;
  /** Like `findPlace`, but a failure does not mark the instance as waiting for placement. */
  readonly tryPlace: (spec: ServiceSpec, request: PlacementRequest) => PlacementResult | null;
  /**
   * Whether the service cannot be placed yet, because the policy module or a ranking still has to
   * compute scores.
   */
  readonly isAwaitingScores: () => boolean;
  /**
   * Whether the successor fits on the child of `old` once `old` has stopped. With `isOnlyPlace`,
   * the queue keeps the reason why it does not.
   */
  readonly tryPlaceOf: (
    successor: InstanceRecord,
    old: InstanceRecord,
    isOnlyPlace: boolean,
  ) => { readonly fits: boolean; readonly facts?: PlacementFacts | undefined };
  /** What the service requires of a node. */
  readonly demandOf: (spec: ServiceSpec) => Demand;
  /** A human-readable reason why the instance is not ready. */
  readonly problemOf: (instance: InstanceRecord) => string;
  readonly refusalsOf: (instance: InstanceRecord) => readonly RefusalView[];
  /** For a service with one instance per place, the places that need an instance. */
  readonly placesOf: (spec: ServiceSpec, sibling?: string) => Places;
  /** Whether the namespace may have another instance. If not, the service is retried later. */
  readonly mayAddInstance: () => boolean;
  /** Records that these places cannot get an instance until the quota allows it. */
  readonly waitForQuota: (places: readonly string[]) => void;
  /** What is known about the users of self-organising services. */
  readonly users: UserContext;
  readonly autoscaler: Autoscaler;
  /** The instances whose update locks this service needs closed in this round. */
  readonly neededLocks: Set<string>;
  readonly isParentConnected: boolean;
  /** Returns a number that is unique within the round. */
  readonly nextNumber: () => number;
  /**
   * The number of decisions after which the round stops placing instances
   * (reconcile/bounded-round).
   */
  readonly placementBudget: number;
}
