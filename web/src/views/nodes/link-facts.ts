/** The facts about a link, for the pages of a site and of a node. */
import { roundBytes } from '../../../../src/core/base/quantity.ts';
import type { ChildView } from '../../../../src/core/model/views/views.ts';

type Link = Pick<ChildView, 'link' | 'downloadRate' | 'monthlyBudget' | 'heartbeatMs' | 'traffic'>;

export function linkFacts({ downloadRate, heartbeatMs, link, monthlyBudget, traffic }: Link) {
  const purposes = Object.entries(traffic?.bytes ?? {});
  const total = purposes.reduce((sum, [, bytes]) => sum + bytes, 0);
  const share = monthlyBudget
    ? `, ${Math.round((100 * total) / monthlyBudget)}% of the budget`
    : '';
  const since = new Date(traffic?.sinceMs ?? 0).toISOString().slice(0, 10);
  return {
    Link: link,
    Heartbeat: heartbeatMs !== undefined && `every ${heartbeatMs / 1_000} s`,
    'Download rate': downloadRate !== undefined && `${roundBytes(downloadRate)}/s`,
    'Monthly budget': monthlyBudget !== undefined && roundBytes(monthlyBudget),
    [`Traffic since ${since}`]: purposes.length > 0 && `${roundBytes(total)}${share}`,
    // A line must not break between a number and its purpose.
    'Traffic by purpose': purposes
      .map(([name, bytes]) => `${roundBytes(bytes)}\u00a0${name}`)
      .join(', '),
  };
}
