/**
 * Steers instances away from children whose nodes cannot run them (ADR 0039).
 *
 * Invariants:
 *  - conditions/attempt-anyway: An instance that has no healthy place is placed on an impaired
 *    child, and stays there, because the check may be wrong or the fault may end.
 *  - conditions/move-only-stateless: A condition never moves an instance that has data on its node,
 *    or must not be replaced while its node is unreachable. A ready instance moves only to follow
 *    its application, or ahead of a reboot.
 */

import {
  type ConditionRule,
  isRebooting,
  preventsRuntime,
  ruleOf,
} from '../../../core/model/conditions.ts';
import type { NodeCondition, Summary } from '../../../core/model/messages/summary.ts';
import type { RuntimeName, ServiceSpec } from '../../../core/model/spec/service.ts';
import { plainSpecsOf } from '../../../core/model/spec/variants.ts';
import type { InstanceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import type { Candidate } from '../../../core/placement/requirement.ts';
import { currentSpecOf, isColocated, siblingsOf } from '../../applications/core/members.ts';
import type { ServicePlan } from '../../reconcile/core/service-plan.ts';

/** How long a fault may last before instances move. An ordinary restart of Docker is shorter. */
const FAULT_DEADLINE_MS = 15_000;

export type FaultContext = Pick<ViewContext, 'observations' | 'state'>;

function prevents(rule: ConditionRule, spec: ServiceSpec): boolean {
  return plainSpecsOf(spec).some(({ runtime }) => preventsRuntime(rule, runtime));
}

/** A matching condition, if every node has one. A cluster with a healthy node steers by itself. */
function findOnAllNodes(
  { conditions = [], nodes }: Summary,
  matches: (rule: ConditionRule) => boolean,
): NodeCondition | undefined {
  const found = conditions.filter((one) => matches(ruleOf(one)));
  return new Set(found.map(({ node }) => node)).size >= nodes ? found[0] : undefined;
}

/** Whether a fault keeps all of the summary's nodes from running programs of this runtime. */
export function isFaultyFor(summary: Summary, runtime: RuntimeName): boolean {
  const matches = (rule: ConditionRule) => preventsRuntime(rule, runtime);
  return summary.conditions !== undefined && findOnAllNodes(summary, matches) !== undefined;
}

/**
 * The fault that keeps a connected child from running the service's current version. The members
 * of an application change and move together, so a fault that affects one of them holds up all.
 */
export function findFaultOn(
  { observations, state }: FaultContext,
  child: string,
  key: string,
): NodeCondition | undefined {
  const summary = observations.children.get(child)?.summary;
  const service = summary?.conditions && state.services.get(key);
  if (!service || !observations.hasSession(child)) return undefined;
  const isShared =
    isColocated(currentSpecOf(service)) || state.children.get(child)?.record.kind === 'cluster';
  const members = isShared ? [service, ...siblingsOf(state, service)] : [service];
  return findOnAllNodes(summary, (rule) =>
    members.some((one) => prevents(rule, currentSpecOf(one))),
  );
}

/** The candidates that a new instance should use only as a last resort, with the reasons. */
export function findImpaired(
  candidates: Iterable<Candidate>,
  spec: ServiceSpec,
  by: 'faults' | 'faults-and-warnings',
): Map<string, string> {
  const matches = (rule: ConditionRule) =>
    prevents(rule, spec) || (by !== 'faults' && rule.isAvoided === true);
  const impaired = new Map<string, string>();
  for (const { name, summary } of candidates) {
    const found = findOnAllNodes(summary, matches);
    if (found) impaired.set(name, `is impaired: ${ruleOf(found).label}`);
  }
  return impaired;
}

/** The fault that keeps the instance's child from running it. */
function findPreventingFault(
  { observations, state }: FaultContext,
  instance: InstanceRecord,
): NodeCondition | undefined {
  const summary = observations.children.get(instance.child ?? '')?.summary;
  if (!summary?.conditions) return undefined;
  return findOnAllNodes(summary, (rule) => prevents(rule, state.specOf(instance)));
}

/** Why the instance cannot start on its child, or the empty string if no fault is to blame. */
export function explainFault(context: FaultContext, instance: InstanceRecord): string {
  const fault = findPreventingFault(context, instance);
  return fault ? `node ${fault.node}: ${fault.detail}` : '';
}

/** Whether the instance should be replaced on another child (conditions/move-only-stateless). */
export function isBlockedByFault(plan: ServicePlan, instance: InstanceRecord): boolean {
  const { clock, nowMs, observations, state } = plan.context;
  const child = instance.child ?? '';
  const link = observations.children.get(child);
  const mayStay =
    clock.ageOf(link?.faultSinceMs ?? nowMs) < FAULT_DEADLINE_MS || plan.isReady(instance);
  const isPlanned = isRebooting(link?.summary) && state.children.get(child)?.record.kind === 'node';
  if (mayStay && !isPlanned) return false;
  if (observations.isCompleted(instance) || observations.reportOf(instance)?.isFinal) return false;
  return plan.isReplaceable(instance) && findPreventingFault(plan.context, instance) !== undefined;
}

/**
 * Whether an update can expect the instance's child to confirm a stop. A faulty child is treated
 * like an offline one, unless the instance would not be replaced there either.
 */
export function mayConfirmStop(plan: ServicePlan, instance: InstanceRecord): boolean {
  return (
    plan.mayReport(instance) && !(instance.leaving !== null && isBlockedByFault(plan, instance))
  );
}

/** Replaces a blocked instance if a healthy child has a place (conditions/attempt-anyway). */
export function replaceBlocked(plan: ServicePlan, instance: InstanceRecord): void {
  const { child: avoid, generation, id, isStaging, replaces, service, target } = instance;
  const place = plan.placeOf(instance);
  const old = plan.find(replaces ?? '');
  if (!old && !isStaging) {
    // An update replaces an outdated instance anyway.
    const isWaiting = plan.isCanaryWaiting || plan.awaitsSwitch;
    if (plan.hasCurrentVersion(instance) || isWaiting || !plan.isUpdatable(instance))
      plan.tryCreate(instance, generation, { place });
    return;
  }
  // This instance has not taken over yet. Whatever needed it creates another in the next round.
  const request = { service, instance: id, target, avoid, place };
  if (plan.context.tryPlace(plan.context.state.specOf(instance), request))
    plan.stop(instance, 'surplus');
}
