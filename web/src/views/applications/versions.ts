/** Describes the releases of an application. */

import { versionState } from '../../../../src/cli/texts/services.ts';
import type { HistoryRow } from '../../../../src/core/model/views/history-row.ts';
import type { HealthCondition } from '../../state/health.ts';

const HEALTH_OF_TONE = { good: 'good', warn: 'busy', bad: 'bad' } as const;

export function versionCondition(
  row: HistoryRow & { readonly isPresent: boolean },
): HealthCondition {
  const { text, tone } = versionState(row);
  return { label: text, health: tone ? HEALTH_OF_TONE[tone] : 'idle' };
}
