/**
 * Decides the count of a scaling group, and applies that decision. The reconciler then adds and
 * removes instances as it does for any other count.
 *
 * Invariants:
 *  - autoscaling/within-bounds: No decision sets a count above `max`, and the load never takes it
 *    below `min`.
 *  - autoscaling/no-pending-growth: The load raises the count only by instances that have a node.
 *  - autoscaling/count-outlasts-silence: A group whose nodes are offline keeps its count until a
 *    site has a ready instance in its place.
 *  - autoscaling/victims-first: The load adds no instance while a preempted instance with the same
 *    or a higher priority waits for capacity on the own nodes.
 */

import { add, fits } from '../../../core/capacity/vectors.ts';
import type { Autoscale, LoadMetric } from '../../../core/model/autoscale.ts';
import { isForEachPlace, OWN_NODES } from '../../../core/model/spec/replica-count.ts';
import { isSameProgram } from '../../../core/model/spec/spec-change.ts';
import { keepsImageVolumes } from '../../../core/model/spec/volume.ts';
import { mayHaveWork } from '../../../core/orchestrator/children/children.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { Decision } from '../../../core/orchestrator/state/commands.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isLackOfCapacity } from '../../../core/placement/explain.ts';
import { hasData } from '../../../data/core/reported-data.ts';
import { isStateful } from '../../../data/core/volumes.ts';
import { siblingsOf } from '../../applications/core/members.ts';
import { needOnNode } from '../../applications/core/switch-capacity.ts';
import { isNode } from '../../connections/core/site-scope.ts';
import { isDisplaced } from '../../preemption/core/displaced.ts';
import { priorityOf } from '../../preemption/core/occupants.ts';
import { recountReplicas, wantedSpec } from '../../reconcile/core/assignments.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';
import { isAvailable } from '../../rollouts/core/availability.ts';
import { findHeldCapacity } from '../../rollouts/core/rollback-capacity.ts';
import { isRecreating } from '../../rollouts/core/update-progress.ts';
import { specOf } from '../../rollouts/core/versions.ts';
import { countReversals, type Recommendation } from './recommendation.ts';
import { findGroup, groupCountOf, type ScalingGroup } from './scaling-groups.ts';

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
    if (!isForEachPlace(spec) && !mayResumeHere(plan))
      setCount(1, 'the site that runs it scales it');
    return;
  }
  const { max, min } = group.rules;
  const { recommendation, target } = context.autoscaler.assess(group);
  if (from > max) setCount(max, `autoscale.max is ${max}`);
  else if (from < min) setCount(mayGrow(plan, group) ? min : from, `autoscale.min is ${min}`);
  else if (mustYieldCapacity(plan, group)) {
    // The group must not grow into the capacity that it is freeing, either.
    const isFreeing = plan.group.instances.some((one) => one.leaving && plan.mayReport(one));
    if (from > min && plan.mayPlaceMore && !isFreeing) setCount(from - 1, 'no capacity');
  } else {
    const to = target > from ? from + addInstances(plan, group, target - from) : target;
    setCount(Math.max(to, min), describeLoad(group.rules, recommendation), true);
  }
}

/** Whether the own nodes have instances, even lost ones, that no site has taken over yet. */
function mayResumeHere(plan: ServicePlan): boolean {
  const { state } = plan.context;
  const isAtSite = (one: InstanceRecord) => !isNode(state, one.child) && plan.isReady(one);
  const isOnOwnNode = ({ child }: InstanceRecord) => {
    const member = state.children.get(child ?? '');
    return member?.record.kind === 'node' && mayHaveWork(member);
  };
  return plan.kept.some(isOnOwnNode) && !plan.kept.some(isAtSite);
}

/**
 * Whether the count no longer fits, after a preemption or because an update needs more
 * capacity. The group would otherwise stay degraded, or never finish the update.
 */
function mustYieldCapacity(plan: ServicePlan, group: ScalingGroup): boolean {
  const { state } = plan.context;
  return group.instances.some((one) => {
    if (one.child !== null || plan.isHeld(one)) return false;
    const old = plan.find(one.replaces ?? '');
    if (!old) return isDisplaced(state, one);
    const isLarger = !fits(needOnNode(state.specOf(one)), needOnNode(state.specOf(old)));
    if (one.generation === old.generation || !isAvailable(plan.context, old.child ?? ''))
      return false;
    return (isLarger && isKnownToWork(plan)) || canYieldEnough(plan, one);
  });
}

/**
 * Whether a node lacks only capacity that the group holds. A version that fits nowhere is rolled
 * back without costing any instance.
 */
function canYieldEnough(plan: ServicePlan, waiting: InstanceRecord): boolean {
  const { observations, refusalsOf, state } = plan.context;
  const needOf = (one: InstanceRecord) => needOnNode(state.specOf(one));
  const kept = state.specOf(waiting).update.order === 'start-first' ? waiting.replaces : null;
  return refusalsOf(waiting).some((refusal) => {
    const free = observations.children.get(refusal.child)?.summary?.free;
    if (!free || !isLackOfCapacity(refusal)) return false;
    const own = plan.group.instances.filter(
      ({ child, id }) => child === refusal.child && id !== kept,
    );
    return own.length > 0 && fits(needOf(waiting), own.map(needOf).reduce(add, free));
  });
}

/** Whether the current program has proven itself, now or in an earlier version. */
function isKnownToWork(plan: ServicePlan): boolean {
  const { kept, service, spec } = plan;
  if (kept.some((one) => plan.hasCurrentVersion(one) && plan.isProven(one))) return true;
  return (service.versions ?? []).some(
    (one) => one.outcome === 'worked' && isSameProgram(specOf(service, one), spec),
  );
}

/** Whether the free capacity may be needed for a rollback (rollouts/hold-rollback-capacity). */
function holdsCapacity({ context, service }: ServicePlan): boolean {
  const members = [service, ...siblingsOf(context.state, service)];
  return members.some((one) => findHeldCapacity(context, one).size > 0);
}

/** autoscaling/victims-first */
function isVictimWaiting({ context: { refusalsOf, state }, spec }: ServicePlan): boolean {
  const lacksCapacity = (one: InstanceRecord) => {
    const refusals = refusalsOf(one); // none until this leader has tried to place the instance
    return (
      refusals.length === 0 ||
      refusals.some((by) => isNode(state, by.child) && isLackOfCapacity(by))
    );
  };
  for (const { assignments, key, preemption } of state.services.values()) {
    if (!preemption && ![...(assignments?.values() ?? [])].some((one) => one.preemption)) continue;
    const victims = state.instancesOf(key).filter((one) => !one.leaving && isDisplaced(state, one));
    if (victims.some((one) => priorityOf(state, one) >= (spec.priority ?? 0) && lacksCapacity(one)))
      return true;
  }
  return false;
}

/** Only a started container shows whether its image has a `VOLUME`. */
function mayGrow(plan: ServicePlan, group: ScalingGroup): boolean {
  if (group.instances.some((one) => hasData(plan.context, one, group.spec))) return false;
  return !keepsImageVolumes(plan.spec) || group.instances.some((one) => plan.isReady(one));
}

/** Creates up to `wanted` instances (autoscaling/no-pending-growth), and returns their number. */
function addInstances(plan: ServicePlan, group: ScalingGroup, wanted: number): number {
  const ready = group.instances.filter((one) => plan.isReady(one));
  const [oldest] = ready;
  if (!oldest || isRecreating(plan) || holdsCapacity(plan)) return 0;
  // An unproven version may be broken, or impossible to download at an offline site.
  const generation =
    isKnownToWork(plan) && !plan.awaitsSwitch ? plan.generation : oldest.generation;
  const allowed = isVictimWaiting(plan) ? 0 : wanted;
  let added = 0;
  while (
    added < allowed &&
    plan.mayPlaceMore &&
    plan.tryCreate(null, generation, { place: OWN_NODES, isOptional: true })
  )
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
