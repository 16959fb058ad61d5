/** The event for a node that has restored its firewall rules (ADR 0055). */
import type { Summary } from '../model/summary.ts';
import { CLOCK_SKEW_MAX_MS } from './admission.ts';
import type { OrchestratorContext } from './context.ts';
import type { ChildState } from './records.ts';

/** `before`, `now`: what the child has reported. */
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
  // The time is reported again after a restart of this orchestrator, and when nodes come and go.
  const mayBeOld = knownMs === undefined || atMs < knownMs;
  if (mayBeOld && context.hasEvent(event, Math.min(atMs, context.nowMs) - CLOCK_SKEW_MAX_MS))
    return;
  context.addEvent({ level: 'warning', ...event });
}
