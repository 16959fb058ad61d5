/** Describes the releases of an application, and finds the one that a site runs. */

import { versionState } from '../../../../src/cli/texts/services.ts';
import type { HistoryRow } from '../../../../src/core/model/views/history-row.ts';
import type { SiteServiceView } from '../../../../src/services/sites/core/schema.ts';
import type { HealthCondition } from '../../state/health.ts';

const HEALTH_OF_TONE = { good: 'good', warn: 'busy', bad: 'bad' } as const;

export function versionCondition(
  row: HistoryRow & { readonly isPresent: boolean },
): HealthCondition {
  const { text, tone } = versionState(row);
  return { label: text, health: tone ? HEALTH_OF_TONE[tone] : 'idle' };
}

/** The oldest release among a site's members, or null if one of them has not started. */
export function findVersionAtSite(
  members: readonly Pick<SiteServiceView, 'hold' | 'version'>[],
): number | null {
  const expected = members.filter(({ hold, version }) => version || !hold);
  return (expected.length > 0 && Math.min(...expected.map(({ version }) => version ?? 0))) || null;
}
