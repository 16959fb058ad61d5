/** Formats the output of `tendril rollout status`. */

import { formatAge } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { gridOf, toColumn } from '../../../cli/output/columns.ts';
import { formatFields, formatSectionTable, section } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { formatTable } from '../../../cli/output/table.ts';
import type { KindColumn } from '../../../core/kinds/kind.ts';
import { shortCommitId } from '../../../core/model/rollouts/commit.ts';
import {
  NOT_UPDATED,
  type RolloutSiteView,
  type RolloutView,
} from '../../../core/model/rollouts/view-schema.ts';

const ROLLOUT_COLUMNS: readonly KindColumn<RolloutView>[] = [
  { head: 'NAME', value: ({ kind, name }) => `${kind.toLowerCase()}/${name}` },
  { head: 'VERSION', value: describeVersion },
  { head: 'STATE', value: ({ state }) => ({ state }) },
  { head: 'AGE', value: ({ startedAtMs }) => ({ sinceMs: startedAtMs }) },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];

const SITE_COLUMNS: readonly KindColumn<RolloutSiteView>[] = [
  { head: 'SITE', value: ({ name }) => name },
  { head: 'STATE', value: ({ state }) => ({ state }) },
  { head: 'VERSION', value: describeVersion },
  { head: 'REASON', value: ({ reason }) => ({ reason }) },
];

function describeVersion({ commit, version }: Pick<RolloutSiteView, 'commit' | 'version'>): string {
  return `${version ?? ''}${commit ? ` (${shortCommitId(commit)})` : ''}`;
}

export function formatRollouts(rollouts: readonly RolloutView[], context: CellContext): string {
  return formatTable(gridOf(ROLLOUT_COLUMNS.map(toColumn), rollouts, context), context.lineWidth);
}

export function formatRollout(rollout: RolloutView, context: CellContext): string {
  const { kind, name, reason, startedAtMs, state } = rollout;
  const fields = formatFields([
    [kind, name],
    ['Version', describeVersion(rollout)],
    ['State', context.paint[toneOf(state)](state)],
    ['Reason', reason],
    ['Started', `${formatAge(context.nowMs - startedAtMs)} ago`],
  ]);
  const waves = rollout.waves.map(({ name, sites, state, untilMs }) => {
    const left =
      untilMs && untilMs > context.nowMs ? `, ${formatAge(untilMs - context.nowMs)} left` : '';
    const table = formatSectionTable(
      gridOf(SITE_COLUMNS.map(toColumn), sites, { ...context, wide: true }),
      context.lineWidth,
    );
    const title = name === NOT_UPDATED ? 'Not updated' : `Wave ${name} (${state}${left})`;
    return section(title, sites.length > 0 ? table : 'no sites\n');
  });
  return fields + waves.join('');
}
