import type { InstanceReport } from '../../../core/model/messages/messages.ts';

export type SiteRollback = NonNullable<InstanceReport['rolledBack']>;

/** For example, `rolled back from version 5 to 1: exited with code 1`. */
export function describeRollback({ reason, releases }: SiteRollback): string {
  if (!releases) return `rolled back: ${reason}`;
  const { from, to } = releases;
  const what = from === to ? `a change to version ${to}` : `from version ${from} to ${to}`;
  return `rolled back ${what}: ${reason}`;
}
