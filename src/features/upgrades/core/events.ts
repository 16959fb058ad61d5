/** The events that an orchestrator records during an upgrade. */

import type { EventView } from '../../../core/model/views/views.ts';
import type { UpgradeOrder, UpgradeReport } from './schema.ts';

/**
 * Returns the event to record for an upgrade order and its report, or null if nothing noteworthy
 * happened.
 */
export function upgradeEventOf(
  node: string,
  { package: { sha256 }, step, version }: UpgradeOrder,
  report: UpgradeReport,
): Pick<EventView, 'level' | 'message' | 'subject'> | null {
  const subject = `node/${node}`;
  if (step === 'cancel' && report.phase === 'failed')
    return { level: 'warning', subject, message: `upgrade failed: ${report.problem}` };
  if (report.phase !== 'restarting') return null;
  if (step === 'confirm') return { level: 'info', subject, message: `upgraded to ${version}` };
  if (step !== 'restart') return null;
  const message = `upgrade from ${report.version} to ${version} (sha256 ${sha256.slice(0, 12)})`;
  return { level: 'info', subject, message };
}
