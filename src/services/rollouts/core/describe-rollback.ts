import type { InstanceReport } from '../../../core/model/messages/messages.ts';

export type SiteRollback = NonNullable<InstanceReport['rolledBack']>;

/** For example, `rolled back from version 5 to 1: exited with code 1`. */
export function describeRollback({ reason, to, version }: SiteRollback): string {
  const versions = to === undefined ? `version ${version}` : `from version ${version} to ${to}`;
  return `rolled back ${versions}: ${reason}`;
}
