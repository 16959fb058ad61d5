/**
 * Watches the load of clusters with a ScalingPolicy, and starts an operation if the load stays too
 * high or too low. The state lives in the leader's memory, so a new leader starts from scratch.
 */

import { backOffMs } from '../../../../core/base/back-off.ts';
import { formatDuration } from '../../../../core/base/duration.ts';
import { isEqual } from '../../../../core/base/equal.ts';
import { ok, type Result, refused } from '../../../../core/base/result.ts';
import { mergeSummaries } from '../../../../core/capacity/summaries.ts';
import type { Summary } from '../../../../core/model/messages/summary.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import { type CountChoice, chooseCount, loadOf } from '../kinds/scaling-policy/choose-count.ts';
import { plannedUnits, scaledPathOf } from '../kinds/scaling-policy/copies.ts';
import type { ScalingPolicySpec } from '../kinds/scaling-policy/schema.ts';
import { type ScalingStatus, ScalingStatuses } from '../kinds/scaling-policy/status.ts';
import { reportOfCluster } from './child-formations.ts';
import { isOpen, type ScaledCluster } from './formation-records.ts';
import type { FormationStepOf } from './formation-steps.ts';
import { Formations } from './formations.ts';
import { planWhole } from './plan-operation.ts';

/** The maximum back-off after failed attempts. */
const PAUSE_MAX_MS = 3_600_000;

type ScalingTarget = Omit<ScaledCluster, 'count'>;
type ScaleStep = FormationStepOf<'scale'>;

/** A change that the load demands. */
interface Demand {
  /** The current number of nodes, clusters or regions. */
  readonly count: number;
  readonly isGrowth: boolean;
  /** How long the demand has lasted since it began or was last attempted. */
  readonly heldMs: number;
  /** The number of attempts so far. The wait doubles with each one. */
  readonly attempts: number;
  /** Why the last attempt was not possible. */
  readonly problem: string;
  /** The scaling step to propose, or null if none is due. */
  readonly step: ScaleStep | null;
}

export class ScalingWatch {
  readonly #context: OrchestratorContext;
  readonly #demands = new Map<string, Demand>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    context.feed.subscribe({
      observationsReset: () => {
        context.local(ScalingStatuses).byPolicy.clear();
        this.#demands.clear();
      },
    });
  }

  /** The changes that are due. */
  get steps(): readonly ScaleStep[] {
    return [...this.#demands.values()].flatMap(({ step }) => step ?? []);
  }

  /**
   * Clears the proposed steps, so that each attempt starts only one operation, even if that
   * operation fails immediately.
   */
  stepsProposed(): void {
    for (const [policy, demand] of this.#demands)
      if (demand.step) this.#demands.set(policy, { ...demand, step: null });
  }

  timePassed(passedMs: number): void {
    const { local, state } = this.#context;
    const scaling = local(ScalingStatuses).byPolicy;
    for (const name of [...scaling.keys()]) {
      if (state.resource('ScalingPolicy', name)) continue;
      scaling.delete(name);
      this.#demands.delete(name);
    }
    for (const { name, spec } of state.resourcesOf('ScalingPolicy')) {
      const status = this.#follow(name, spec as ScalingPolicySpec, passedMs);
      if (isEqual(status, scaling.get(name))) continue;
      scaling.set(name, status);
      this.#context.emit({ type: 'changed', kind: 'resource', name: `ScalingPolicy/${name}` });
    }
  }

  #follow(policy: string, spec: ScalingPolicySpec, passedMs: number): ScalingStatus {
    const before = this.#demands.get(policy);
    const target = { path: scaledPathOf(spec), unit: spec.unit };
    const measured = measureTarget(this.#context, target);
    if (!measured.ok) {
      // Keep the attempt count, because the cluster may be busy with a scaling attempt that is
      // about to fail.
      if (before) this.#demands.set(policy, { ...before, heldMs: 0, step: null });
      return { load: null, reason: measured.error };
    }
    const { count, nodesEach, summary } = measured.value;
    const { cpu, memory } = loadOf(summary);
    const load = { cpu: Math.round(cpu), memory: Math.round(memory) };
    const choice = chooseCount(spec, count, summary, nodesEach);
    if (choice.count === count) {
      this.#demands.delete(policy);
      return { load, reason: choice.reason };
    }
    const isGrowth = choice.count > count;
    const isSame = before?.count === count && before.isGrowth === isGrowth;
    const { attempts, heldMs, problem, step } = isSame ? before : NEW_DEMAND;
    const demand = { count, isGrowth, attempts, problem, step, heldMs: heldMs + passedMs };
    const pauseMs = backOffMs(attempts, choice.afterMs, Math.max(choice.afterMs, PAUSE_MAX_MS));
    const isDue = step === null && demand.heldMs >= pauseMs;
    const next = isDue ? this.#attempt(policy, target, demand, choice) : demand;
    this.#demands.set(policy, next);
    const plan = `if this lasts ${formatDuration(pauseMs)}, count becomes ${choice.count}`;
    return { load, reason: next.problem || `${choice.reason}; ${plan}` };
  }

  /** Tries to plan the demanded change, and sets the demand's step if the pool has enough nodes. */
  #attempt(
    policy: string,
    { path, unit }: ScalingTarget,
    demand: Demand,
    choice: CountChoice,
  ): Demand {
    const { areChildrenKnown, observations, state } = this.#context;
    const context = { areChildrenKnown, observations, state, lost: new Set<string>() };
    const [topology = ''] = path.split('/');
    const attempted = { ...demand, heldMs: 0, attempts: demand.attempts + 1 };
    // If the whole change is not possible, fall back to changing the count by one.
    const least = demand.count + (demand.isGrowth ? 1 : -1);
    let problem = '';
    for (const count of new Set([choice.count, least])) {
      const cluster = { path, unit, count };
      const planned = planWhole(context, { action: 'scale', topology, scaled: cluster });
      if (planned.ok && unit !== 'nodes' && plannedUnits(planned.value, path).length !== count) {
        problem = `${path} lists nodes by name, which a copy cannot have`;
        continue;
      }
      if (planned.ok) {
        const step = { do: 'scale', policy, cluster, reason: choice.reason } as const;
        return { ...attempted, problem: '', step };
      }
      problem = planned.error.join('; ');
    }
    const message = `${choice.reason}, but ${problem}`;
    this.#context.addEvent({ level: 'warning', subject: `scalingpolicy/${policy}`, message });
    return { ...attempted, problem: message };
  }
}

const NEW_DEMAND = { attempts: 0, heldMs: 0, problem: '', step: null } as const;

interface MeasuredTarget {
  readonly count: number;
  /** The most nodes that leave when the count falls by one. */
  readonly nodesEach: number;
  /** All clusters of the target together. */
  readonly summary: Summary;
}

/** Returns the target's count and load, or why it cannot change now. */
function measureTarget(
  context: Pick<OrchestratorContext, 'observations' | 'state'>,
  { path, unit }: ScalingTarget,
): Result<MeasuredTarget, string> {
  const formations = context.state.part(Formations);
  const [topology = ''] = path.split('/');
  const operation = formations.operationOf(topology);
  const count = formations.countAt({ path, unit });
  if (operation && isOpen(operation))
    return refused(`operation ${operation.id} is changing ${topology}`);
  if (count === undefined)
    return refused(
      `there is no ${unit === 'regions' ? 'region' : 'cluster'} ${path} that selects nodes`,
    );
  const { beforeCanary, orphanedAtMs } = formations.goals.get(topology) ?? {};
  if (beforeCanary) return refused(`${topology} has pending canaries`);
  if (orphanedAtMs !== undefined) return refused(`${topology} was deleted without its clusters`);
  const unsettled = formations.clustersOf(topology).find(({ isSettled }) => !isSettled);
  if (unsettled) return refused(`${unsettled.formation.cluster} is not complete`);
  const all = formations.unitsAt(path);
  const units = unit === 'nodes' ? all.slice(0, 1) : all;
  const summaries: Summary[] = [];
  for (const { name } of units.flat()) {
    const summary = readSummary(context, name);
    if (!summary.ok) return summary;
    summaries.push(summary.value);
  }
  const sizes = units.map((clusters) => clusters.flatMap(({ members }) => members).length);
  const nodesEach = unit === 'nodes' ? 1 : Math.max(...sizes);
  return ok({ count, nodesEach, summary: mergeSummaries(summaries) });
}

function readSummary(
  context: Pick<OrchestratorContext, 'observations'>,
  name: string,
): Result<Summary, string> {
  const report = reportOfCluster(context, name);
  const summary = context.observations.children.get(name)?.summary;
  if (!report || !summary) return refused(`${name} is not connected`);
  if (report.missing.length > 0) return refused(`${name} lacks ${report.missing.join(', ')}`);
  return summary.nodes > 0 ? ok(summary) : refused(`no node of ${name} accepts work`);
}
