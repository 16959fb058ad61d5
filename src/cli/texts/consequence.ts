/** Describes the effect of a change in words. Shared by the command line and the dashboard. */
import type { ApplyResult } from '../../api/schemas.ts';

/** The effect of a change on running instances, from the response to a dry run. */
export function consequenceOf({ replaces = [], rewrites = [], signals = [] }: ApplyResult): string {
  const consequences = [
    ...(replaces.length > 0 ? [`replaces ${replaces.join(', ')}`] : []),
    ...(rewrites.length > 0 ? [`changes the files of ${rewrites.join(', ')}`] : []),
    ...(signals.length > 0 ? [`changes the files of ${signals.join(', ')} and sends SIGHUP`] : []),
  ];
  return consequences.join('; ') || 'replaces no instance';
}
