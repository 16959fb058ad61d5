/** Follows the conditions in the summaries of an orchestrator's children. */

import {
  describeCondition,
  findFault,
  isRebooting,
  ruleOf,
} from '../../../core/model/conditions.ts';
import type { NodeCondition, Summary } from '../../../core/model/messages/summary.ts';
import type { ObservedChild } from '../../../core/orchestrator/children/observed-child.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';

/** Adds an event for each condition that has begun or ended since the summary `before`. */
export function noticeConditions(
  context: Pick<OrchestratorContext, 'addEvent'>,
  { record: { kind, name } }: ChildState,
  before: Summary | null,
  now: Summary,
): void {
  const subject = `${kind}/${name}`;
  for (const begun of difference(now, before)) {
    const level = ruleOf(begun).severity === 'note' ? 'info' : 'warning';
    context.addEvent({ level, subject, message: describeCondition(begun, kind) });
  }
  for (const ended of difference(before, now)) {
    // A cluster's summary also drops the conditions of a node that is offline or cordoned.
    if (!now.nodeNames.includes(ended.node)) continue;
    const where = kind === 'cluster' ? ` on node ${ended.node}` : '';
    const message = `resolved${where}: ${ruleOf(ended).label}`;
    context.addEvent({ level: 'info', subject, message });
  }
}

function difference(a: Summary | null, b: Summary | null): NodeCondition[] {
  const isInB = ({ node, type }: NodeCondition) =>
    b?.conditions?.some((one) => one.node === node && one.type === type);
  return a?.conditions?.filter((one) => !isInB(one)) ?? [];
}

/** Called on each tick. Times the child's fault, and has its instances reconsidered. */
export function followFault(
  { feed, nowMs, observations, state }: OrchestratorContext,
  child: string,
  link: ObservedChild,
): void {
  const hasFault = link.session !== null && findFault(link.summary) !== undefined;
  if (!hasFault && link.faultSinceMs === null) return;
  const hasChanged = hasFault === (link.faultSinceMs === null);
  link.faultSinceMs = hasFault ? (link.faultSinceMs ?? nowMs) : null;
  if (hasChanged) feed.faultsChanged();
  for (const instance of state.instancesOn(child)) {
    // A ready member may have to follow its application to another child.
    const isSettled = observations.isReady(instance) && !state.specOf(instance).application;
    if (isSettled && !hasChanged && !isRebooting(link.summary)) continue;
    if (hasChanged) {
      feed.serviceChanged(instance.service);
      feed.instanceChanged(instance.id);
    } else feed.serviceDue(instance.service);
  }
}
