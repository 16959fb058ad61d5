/** The events about the firewall rules of a node (ADR 0041). */

import { CLOCK_SKEW_MAX_MS } from '../../../core/base/clock-history.ts';
import type { Summary } from '../../../core/model/messages/summary.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ChildState } from '../../../core/orchestrator/state/records.ts';

/**
 * Records an event if the child's summary shows a firewall change since its previous summary,
 * `before`.
 */
export function noticeRestoredFirewall(
  context: Pick<OrchestratorContext, 'addEvent' | 'hasEvent' | 'nowMs'>,
  { record }: ChildState,
  before: Summary | null,
  { firewallRestoredAtMs: atMs }: Summary,
): void {
  const knownMs = before?.firewallRestoredAtMs;
  if (atMs === undefined || atMs === knownMs) return;
  const rules = record.kind === 'cluster' ? 'the firewall rules of a node' : 'the firewall rules';
  const event = {
    subject: `${record.kind}/${record.name}`,
    message: `${rules} were missing or changed, and have been restored`,
  };
  // The same restore time can be reported again after this orchestrator restarts, or when nodes
  // join or leave, so check for a duplicate event.
  const mayBeOld = knownMs === undefined || atMs < knownMs;
  if (mayBeOld && context.hasEvent(event, Math.min(atMs, context.nowMs) - CLOCK_SKEW_MAX_MS))
    return;
  context.addEvent({ level: 'warning', ...event });
}
