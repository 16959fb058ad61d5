/**
 * Decides the count of a scaling group, and applies that decision. The reconciler then adds and
 * removes instances as it does for any other count.
 *
 * Invariants:
 *  - autoscaling/within-bounds: No decision sets a count above `max`, and the load never takes it
 *    below `min`.
 *  - autoscaling/no-pending-growth: The load raises the count only by instances that have a node.
 */
import type { Autoscale, LoadMetric } from '../../../core/model/autoscale.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import { keepsImageVolumes } from '../../../core/model/spec/volume.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { recountReplicas, wantedSpec } from '../../reconcile/core/assignments.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { isRecreating } from '../../rollouts/core/update-progress.ts';
import { isStateful } from '../../volumes/core/volumes.ts';
import { countReversals, type Recommendation } from './recommendation.ts';
import { findGroup, groupCountOf, hasData, type ScalingGroup } from './scaling-groups.ts';

export function scaleGroup(plan: ServicePlan): void {
  const { assignment, context, decisions, service, spec } = plan;
  // The group is judged on committed facts only. Other decisions lead to another round.
  if (!spec.autoscale || decisions.length > 0) return;
  const from = groupCountOf(service, assignment);
  const setCount = (to: number, reason: string, isForLoad?: true) => {
    const subject = { service: service.key, assignment: assignment?.id };
    if (to !== from) decisions.push({ do: 'scale', ...subject, from, to, reason, isForLoad });
  };
  const group = findGroup(context.state, service, assignment);
  if (!group) {
    if (!isForEachPlace(spec)) setCount(1, 'the site that runs it scales it');
    return;
  }
  const { max, min } = group.rules;
  const { recommendation, target } = context.autoscaler.assess(group);
  if (from > max) setCount(max, `autoscale.max is ${max}`);
  else if (from < min) setCount(mayGrow(plan, group) ? min : from, `autoscale.min is ${min}`);
  else {
    const to = target > from ? from + addInstances(plan, group, target - from) : target;
    setCount(Math.max(to, min), describeLoad(group.rules, recommendation), true);
  }
}

/** Only a started container shows whether its image has a `VOLUME`. */
function mayGrow(plan: ServicePlan, group: ScalingGroup): boolean {
  if (hasData(plan.context, group)) return false;
  return !keepsImageVolumes(plan.spec) || group.instances.some((one) => plan.isReady(one));
}

/** Creates up to `wanted` instances (autoscaling/no-pending-growth), and returns their number. */
function addInstances(plan: ServicePlan, group: ScalingGroup, wanted: number): number {
  const ready = group.instances.filter((one) => plan.isReady(one));
  const [oldest] = ready;
  if (!oldest || isRecreating(plan)) return 0;
  // An unproven version may be broken, or impossible to download at an offline site.
  const isProven = ready.some((one) => plan.hasCurrentVersion(one) && plan.isProven(one));
  const generation = isProven ? plan.generation : oldest.generation;
  let added = 0;
  while (added < wanted && plan.mayPlaceMore && plan.tryCreate(null, generation, OWN_NODES))
    added += 1;
  if (plan.mayPlaceMore) plan.context.autoscaler.noteCapacity(group, added < wanted);
  return added;
}

const METRIC_TEXTS: Readonly<Record<LoadMetric, (load: number, target: number) => string>> = {
  cpu: (load, target) => `CPU at ${load}%, target ${target}%`,
  connections: (load, target) => `${load} connections, target ${target}`,
};

function describeLoad(rules: Autoscale, { load, metric }: Recommendation): string {
  return METRIC_TEXTS[metric](load[metric] ?? 0, rules[metric] ?? 0);
}

export function applyScale(
  state: OrchestratorState,
  { assignment: id, from, isForLoad, reason, service: key, to }: Extract<Decision, { do: 'scale' }>,
  atMs: number,
  changes: Changes,
): void {
  const service = state.services.get(key);
  const assignment = service?.assignments?.get(id ?? '');
  if (!service || service.deleting || assignment?.id !== id) return;
  const spec = wantedSpec(service, assignment);
  const rules = spec.autoscale;
  if (!rules || to > rules.max || groupCountOf(service, assignment) !== from) return;
  if (to > Math.max(from, 1) && isStateful(state, key, spec)) return;
  if (assignment) {
    assignment.copies = to;
    recountReplicas(service);
    changes.changedAssignments.add(assignment.id);
  } else if (isForEachPlace(spec)) service.copies = to;
  else service.replicas = to;
  const holder = assignment ?? service;
  const last = holder.lastCountChange;
  const reversals = isForLoad ? countReversals(rules, last, { atMs, from, to }) : 0;
  holder.lastCountChange = { from, to, atMs, reason, reversals };
  service.scaledBy = undefined;
  changes.changedServices.add(key);
  changes.event(`service/${key}`, `scaled from ${from} to ${to}: ${reason}`);
}
