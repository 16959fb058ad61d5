/** The facts about a link, for the pages of a site and of a node. */
import { roundBytes } from '../../../../src/core/base/quantity.ts';
import type { ChildView } from '../../../../src/core/model/views/views.ts';

type Link = Pick<ChildView, 'link' | 'downloadRate' | 'monthlyBudget' | 'heartbeatMs' | 'traffic'>;

export function linkFacts({ downloadRate, heartbeatMs, link, monthlyBudget, traffic }: Link) {
  const purposes = Object.entries(traffic?.bytes ?? {});
  return {
    Link: link,
    Heartbeat: heartbeatMs !== undefined && `every ${heartbeatMs / 1_000} s`,
    'Download rate': downloadRate !== undefined && `${roundBytes(downloadRate)}/s`,
    'Monthly budget': monthlyBudget !== undefined && roundBytes(monthlyBudget),
    Traffic: purposes.map(([purpose, bytes]) => `${roundBytes(bytes)} ${purpose}`).join(', '),
  };
}
