/** The time since a moment, on the clock of the orchestrator (dashboard/server-clock). */
import { formatAge, formatTime } from '../../../src/cli/output/age.ts';
import { nowMs } from '../state/clock.ts';

export function Age({ sinceMs }: { readonly sinceMs: number }) {
  const time = formatTime(sinceMs);
  return (
    <time dateTime={time} title={time}>
      {formatAge(nowMs.value - sinceMs)}
    </time>
  );
}
