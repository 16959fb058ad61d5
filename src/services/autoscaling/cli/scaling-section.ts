/** The part of `tendril describe service` about an autoscaled service. */
import { formatAge } from '../../../cli/output/age.ts';
import { formatSectionTable } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import type { Autoscale, ScalingGroupView } from '../../../core/model/autoscale.ts';
import { describeChange, describeLoad, describeRules, explainState } from './scaling-text.ts';

export function formatScaling(
  rules: Autoscale,
  groups: readonly ScalingGroupView[],
  nowMs: number,
  lineWidth?: number,
): string {
  const rows = groups.map((group) => [
    printable(group.site) || '(here)',
    String(group.count),
    group.isOffline ? `offline, was ${group.state}` : group.state,
    group.lastChange
      ? `${formatAge(nowMs - group.lastChange.atMs)} ago, ${printable(describeChange(group))}`
      : '',
  ]);
  const load = describeLoad(groups.find(({ site }) => site === '')?.load);
  const notes = groups
    .filter(({ state }) => state !== 'steady')
    .map((group) => `${group.state}: ${explainState(rules, group).replace('; ', ';\n  ')}\n`);
  return [
    `${describeRules(rules)}\n`,
    load === '' ? '' : `The mean load here is ${load}.\n`,
    rows.length === 0
      ? ''
      : formatSectionTable({ head: ['SITE', 'COUNT', 'STATE', 'LAST CHANGE'], rows }, lineWidth),
    ...new Set(notes),
  ].join('');
}
