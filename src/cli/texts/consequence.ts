/** What a change does, in words. The command line and the dashboard share them. */
import type { ApplyResult } from '../../api/schemas.ts';

/** The effect of a change on running instances, from the answer to a dry run. */
export function consequenceOf({ replaces = [], rewrites = [], signals = [] }: ApplyResult): string {
  const consequences = [
    ...(replaces.length > 0 ? [`replaces ${replaces.join(', ')}`] : []),
    ...(rewrites.length > 0 ? [`changes the files of ${rewrites.join(', ')}`] : []),
    ...(signals.length > 0 ? [`changes the files of ${signals.join(', ')} and sends SIGHUP`] : []),
  ];
  return consequences.join('; ') || 'replaces no instance';
}
