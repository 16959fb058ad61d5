/**
 * Watches the load of this orchestrator's scaling groups, and says which count each should have.
 * It keeps everything in memory, so a steady load writes nothing.
 */
import { LOAD_METRICS, type ScalingState } from '../../../core/model/autoscale.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { AssignmentRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { hasData } from '../../../data/core/reported-data.ts';
import { activeAssignments, wantedGeneration } from '../../reconcile/core/assignments.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import {
  downWindowMs,
  type Recommendation,
  RecommendationWindow,
  recommend,
} from './recommendation.ts';
import { findGroup, type ScalingGroup } from './scaling-groups.ts';

/** Ticks are half a second apart. A longer gap is a suspension, or a jump of the clock. */
const TICK_MAX_MS = 2_000;
/** One step adds at most this many instances, or doubles the count, as in Kubernetes. */
const STEP_UP = 4;

export interface GroupAssessment {
  /** The count that the load justifies now. */
  readonly target: number;
  readonly state: ScalingState;
  readonly recommendation: Recommendation;
}

interface WatchedGroup {
  readonly window: RecommendationWindow;
  lacksCapacity: boolean;
  latest: GroupAssessment | null;
  /** The state that views were last told about. */
  announced: ScalingState | null;
}

export class Autoscaler {
  readonly #context: Pick<OrchestratorContext, 'feed' | 'nowMs' | 'observations' | 'state'>;
  /** The keys of the services that may be autoscaled. */
  readonly #services = new Set<string>();
  /** Keyed by record, so a service that is deleted and applied again starts afresh. */
  #groups = new WeakMap<ServiceRecord | AssignmentRecord, WatchedGroup>();
  #observedMs = 0;
  #tickMs = 0;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    context.feed.subscribe({
      serviceChanged: (key) => {
        if (isAutoscaled(context.state.services.get(key))) this.#services.add(key);
      },
      observationsReset: () => {
        this.#groups = new WeakMap();
      },
    });
  }

  timePassed(): void {
    const { feed, nowMs, state } = this.#context;
    this.#observedMs += Math.min(Math.max(nowMs - this.#tickMs, 0), TICK_MAX_MS);
    this.#tickMs = nowMs;
    for (const key of this.#services) {
      const service = state.services.get(key);
      if (!isAutoscaled(service)) this.#services.delete(key);
      if (!service) continue;
      for (const assignment of service.assignments ? activeAssignments(service) : [undefined]) {
        const group = findGroup(state, service, assignment);
        if (!group) {
          this.#groups.delete(assignment ?? service);
          continue;
        }
        const assessment = this.assess(group);
        const watched = this.#watch(group);
        if (assessment.state !== watched.announced) feed.serviceChanged(key);
        else if (assessment.target !== group.count) feed.serviceDue(key);
        watched.announced = assessment.state;
      }
    }
  }

  /** Records the group's current load, and returns what follows from it. */
  assess(group: ScalingGroup): GroupAssessment {
    const { observations } = this.#context;
    const { count, instances, rules, service } = group;
    const loads = instances
      .filter((one) => observations.isReady(one))
      // The last report of a disconnected node says nothing about the current load.
      .map((one) => observations.hasSession(one.child ?? '') && observations.reportOf(one)?.load)
      .map((load) => load || {});
    const recommendation = recommend(rules, count, loads);
    const keepsData = instances.some((one) => hasData(this.#context, one, group.spec));
    const fixed = stopOf(service) ? 'stopped' : keepsData ? 'has-data' : null;
    const watched = this.#watch(group);
    watched.window.add(fixed ? count : recommendation.count, count, this.#observedMs, rules.max);
    const verdict = fixed
      ? ({ target: count, state: fixed } as const)
      : this.#judge(group, watched, recommendation);
    watched.latest = { target: verdict.target, state: verdict.state, recommendation };
    return watched.latest;
  }

  /** Null until the group has been assessed for the first time. */
  latestOf({ assignment, service }: ScalingGroup): GroupAssessment | null {
    return this.#groups.get(assignment ?? service)?.latest ?? null;
  }

  /** Records whether the last attempt to add an instance has failed to find a node. */
  noteCapacity(group: ScalingGroup, lacksCapacity: boolean): void {
    this.#watch(group).lacksCapacity = lacksCapacity;
  }

  #judge(
    group: ScalingGroup,
    watched: WatchedGroup,
    { count: needed, load }: Recommendation,
  ): Omit<GroupAssessment, 'recommendation'> {
    const { assignment, count, instances, lastChange, rules, service } = group;
    const { window } = watched;
    const downMs = downWindowMs(rules, lastChange);
    const least = Math.min(...window.since(this.#observedMs - rules.upAfter), rules.max);
    const recent = window.since(this.#observedMs - downMs);
    const most = Math.max(...recent);
    if (least > count) {
      const target = Math.min(least, count + Math.max(count, STEP_UP));
      return { target, state: watched.lacksCapacity ? 'no-capacity' : 'rising' };
    }
    watched.lacksCapacity = false;
    const generation = wantedGeneration(service, assignment);
    if (instances.some((one) => one.generation !== generation))
      return { target: count, state: 'updating' };
    if (most < count) return { target: most, state: 'falling' };
    const stay = (state: ScalingState) => ({ target: count, state });
    if (LOAD_METRICS.some((metric) => rules[metric] && load[metric] === undefined))
      return stay('unmeasured');
    if (most > rules.max && Math.min(...recent) >= rules.max) return stay('at-max');
    // The longest period that the count does not follow is one window, which has two turns.
    if (window.hasOscillatedSince(this.#observedMs - 3 * (downMs + rules.upAfter)))
      return stay('oscillating');
    if (needed < count) return stay('falling');
    if (count >= rules.max) return stay(most > rules.max ? 'at-max' : 'steady');
    return stay(needed > count ? 'rising' : 'steady');
  }

  #watch({ assignment, service }: ScalingGroup): WatchedGroup {
    const watched = this.#groups.get(assignment ?? service) ?? {
      window: new RecommendationWindow(),
      lacksCapacity: false,
      latest: null,
      announced: null,
    };
    this.#groups.set(assignment ?? service, watched);
    return watched;
  }
}

function isAutoscaled(service: ServiceRecord | undefined): boolean {
  for (const { autoscale } of service?.specs.values() ?? []) if (autoscale) return true;
  return false;
}
