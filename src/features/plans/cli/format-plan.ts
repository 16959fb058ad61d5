/** Prints a plan for people. Sites with the same outcome share one block. */
import { referenceTo } from '../../../cli/kinds.ts';
import { formatTime } from '../../../cli/output/age.ts';
import { readableBytes } from '../../../cli/output/amounts.ts';
import type { Painter } from '../../../cli/output/painter.ts';
import { LINE_WIDTH, wrapText } from '../../../cli/output/wrap-text.ts';
import { printable } from '../../../cli/shell.ts';
import { listNames } from '../../../core/base/list-names.ts';
import type { PlanResponse } from '../api/schemas.ts';
import {
  OFFLINE,
  type PlannedChange,
  type PlannedProblem,
  type PlannedSite,
} from '../core/schema.ts';

type PlanRow = readonly [label: string, text: string];

const LABEL_WIDTH = 15;
const PROBLEM_LABELS: Readonly<Record<PlannedProblem['kind'], string>> = {
  capacity: 'no capacity',
  placement: 'not placed',
  value: 'skipped',
  data: 'data',
  clock: 'clock',
};
const OUTCOMES = {
  halts: 'halt',
  waits: 'wait',
  'rolls-back': 'be rolled back',
  refused: 'be refused',
} as const;

/** An online site that has not rehearsed counts, because it would get the version unchecked. */
export function hasProblem({ isLost, problems, unknown }: PlannedSite): boolean {
  return problems.length > 0 || isLost === true || (unknown !== undefined && unknown !== OFFLINE);
}

/** `showsNodes` names the node of each change, which keeps most sites from being grouped. */
export function formatPlan(plan: PlanResponse, paint: Painter, showsNodes = false): string {
  const groups = new Map<string, PlannedSite[]>();
  // Problems come last, where they stay on the screen.
  for (const site of plan.sites.toSorted((a, b) => Number(hasProblem(a)) - Number(hasProblem(b)))) {
    const text = rowsOf(site, showsNodes).flatMap(formatRow).join('\n');
    if (!groups.get(text)?.push(site)) groups.set(text, [site]);
  }
  const blocks = [...groups].map(([text, sites]) => {
    const names = listNames(sites.map(({ name }) => name));
    const title = sites.length > 1 ? `${sites.length} sites: ${names}` : names;
    return [...wrap(title).map(paint.strong), text];
  });
  const resources = plan.resources.flatMap((one) => [
    `${referenceTo(one)} would be ${one.effect}`,
    ...(one.warning ? [`warning: ${one.warning}`] : []),
  ]);
  const parts = [resources.flatMap(wrap), ...blocks, summarise(plan).flatMap(wrap)];
  return parts.flatMap((lines) => (lines.length > 0 ? `${lines.join('\n')}\n` : [])).join('\n');
}

function rowsOf(site: PlannedSite, showsNodes: boolean): PlanRow[] {
  const {
    changes,
    downloadBytes,
    isLost,
    problems,
    unknown = '',
    wave = '',
    windowClosesAtMs,
  } = site;
  const describe = ({ count, nodes, service }: PlannedChange) =>
    `${service}${count > 1 ? ` (${count} times)` : ''}${showsNodes ? ` on ${listNames(nodes)}` : ''}`;
  const download = downloadBytes === null ? 'unknown' : `up to ${readableBytes(downloadBytes)}`;
  const rows: PlanRow[] = [
    ['wave', wave && changes.length === 0 && !unknown ? `${wave} (not updated)` : wave],
    ['pinned', site.pinnedVersion ? `to version ${site.pinnedVersion}` : ''],
    ['unknown', unknown],
    ['lost', isLost ? 'its orchestrator stops, so nothing is replaced there' : ''],
    ...(['start', 'restart', 'stop'] as const).map(
      (action): PlanRow => [
        action,
        changes
          .filter((one) => one.action === action)
          .map(describe)
          .join(', '),
      ],
    ),
    ['download', unknown || downloadBytes === 0 ? '' : download],
    ['window', windowClosesAtMs ? `closes at ${formatTime(windowClosesAtMs)}` : ''],
    ...problems.map((one): PlanRow => [PROBLEM_LABELS[one.kind], `${one.service}: ${one.reason}`]),
  ];
  return rows.filter(([, text]) => text !== '');
}

function formatRow([label, text]: PlanRow): string[] {
  return wrapText(printable(text), LINE_WIDTH - LABEL_WIDTH).map(
    (line, at) => `${(at === 0 ? `  ${label}` : '').padEnd(LABEL_WIDTH)}${line}`,
  );
}

function summarise({ failures, lastWindowClosesAtMs, notes, sites }: PlanResponse): string[] {
  const count = (test: (site: PlannedSite) => unknown) => sites.filter(test).length;
  return [
    sites.length === 0
      ? 'No instance would start or stop.'
      : `Sites: ${count((one) => one.changes.length)} with changes, ${count(hasProblem)} with problems, ${count((one) => one.unknown)} unknown.`,
    ...failures.map(
      ({ name, outcome, reason }) => `The rollout of ${name} would ${OUTCOMES[outcome]}: ${reason}`,
    ),
    ...(lastWindowClosesAtMs
      ? [`The last window closes at ${formatTime(lastWindowClosesAtMs)}.`]
      : []),
    ...notes,
  ];
}

function wrap(text: string): string[] {
  return wrapText(printable(text), LINE_WIDTH);
}
