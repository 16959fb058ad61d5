/** Formats decision records: as a table, or one record with its candidates. */

import { readableBytes, readableCpu, readablePercent } from '../../../cli/output/amounts.ts';
import { type CellContext, type Column, gridOf } from '../../../cli/output/columns.ts';
import { type Field, formatFields } from '../../../cli/output/fields.ts';
import { formatTable } from '../../../cli/output/table.ts';
import { printable } from '../../../cli/shell.ts';
import { CAUSES, moduleScoreOf, othersOf, policyOf, whyOf } from '../../../cli/texts/decisions.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import type {
  CandidateFacts,
  ChainVerdict,
  DecisionRecord,
} from '../../../core/model/views/decisions.ts';

/** Formats a time in UTC, so that records from different machines can be compared. */
function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace('T', ' ').replace(/\..*/, '');
}

const columns: readonly Column<DecisionRecord>[] = [
  { head: 'NUMBER', cell: ({ number }) => String(number) },
  { head: 'TIME (UTC)', cell: ({ atMs }) => timeOf(atMs) },
  { head: 'INSTANCE', cell: ({ instance }) => instance },
  { head: 'CHOICE', cell: ({ choice }) => choice },
  { head: 'CAUSE', cell: ({ cause }) => cause },
  { head: 'TERM', cell: ({ term }) => String(term) },
  { head: 'VOTES', cell: ({ votes }) => String(votes.length) },
  { head: 'LEADER', wide: true, cell: ({ leader }) => leader },
  { head: 'POLICY', wide: true, cell: ({ seen }) => policyOf(seen) },
  { head: 'REPLACES', wide: true, cell: ({ replaces }) => replaces ?? '' },
  { head: 'HASH', wide: true, cell: ({ hash }) => hash.slice(0, 16) },
];

export function formatDecisions(records: readonly DecisionRecord[], context: CellContext): string {
  return formatTable(gridOf(columns, records, context), context.lineWidth);
}

export function formatDecision(record: DecisionRecord, context: CellContext): string {
  const { seen, votes } = record;
  const votesText = votes
    .map(({ voter, load }) => `${voter} (load ${readablePercent(load)})`)
    .join(', ');
  const fields: Field[] = [
    ['Decision', `${record.number}, ${timeOf(record.atMs)} UTC`],
    ['Instance', `${record.instance}, of service ${splitServiceKey(record.service).name}`],
    ['Cause', `${record.cause}: ${CAUSES[record.cause]}`],
    ...(record.replaces === null ? [] : [['Replaces', record.replaces] as const]),
    ...(record.request === null ? [] : [['Request', record.request] as const]),
    ['Choice', context.paint.place(printable(record.choice))],
    ['Why', seen ? whyOf(record, seen) : 'not recorded'],
    ['Decided by', `${record.leader}, in term ${record.term}`],
    ['Votes', votesText || 'none (standing leadership)'],
    ['Hash', record.hash],
    ['Previous', record.before],
  ];
  const head = formatFields(
    fields.map(([name, value]) => [name, name === 'Choice' ? value : printable(value)] as const),
  );
  return seen
    ? `${head}\n${formatTable(gridOf(candidateColumns(record), seen.candidates, context), context.lineWidth)}${othersOf(seen)}`
    : head;
}

const candidateColumns = ({ choice, seen }: DecisionRecord): readonly Column<CandidateFacts>[] => [
  {
    head: 'CANDIDATE',
    cell: ({ name }) => (name === choice ? { text: name, tone: 'place' } : name),
  },
  ...(seen?.module?.scores.length
    ? [{ head: 'MODULE', cell: (one: CandidateFacts) => String(moduleScoreOf(seen, one)) }]
    : []),
  { head: 'SCORE', cell: ({ score }) => score.toFixed(3) },
  { head: 'LOAD WITH IT', cell: ({ load }) => readablePercent(load) },
  { head: 'CPU FREE', cell: ({ cpuMilli }) => readableCpu(cpuMilli) },
  { head: 'MEMORY FREE', cell: ({ memoryBytes }) => readableBytes(memoryBytes) },
];

export function formatVerdict(
  { records, anchor, tip, problem }: ChainVerdict,
  { paint }: CellContext,
): string {
  const kept = records === 0 ? 'no records' : `records ${anchor.number + 1} to ${tip.number}`;
  if (problem) return `${paint.bad('not verified')}: decision ${problem.number} ${problem.what}\n`;
  return `${paint.good('verified')}: ${kept}\nnewest hash: ${tip.hash}\n`;
}
