/** Formats audit records: a line for each, and below it the sender and the difference. */

import type { AuditRecord, AuditVerdict } from '../../core/model/views/audit.ts';
import { printable } from '../shell.ts';
import { describeChange, describeSender } from '../texts/audit.ts';
import { formatTime } from './age.ts';
import { type CellContext, type Column, gridOf } from './columns.ts';
import { formatTable } from './table.ts';

export function formatAuditRecords(
  records: readonly AuditRecord[],
  { paint }: CellContext,
): string {
  const width = String(records.at(-1)?.number).length + 2;
  const lines = records.flatMap(({ action, atMs, changes, number, sender, subject, unlisted }) => {
    const details = [`by ${describeSender(sender)}`, ...changes.map(describeChange)];
    if (unlisted > 0) details.push(`and ${unlisted} more fields`);
    return [
      `${String(number).padEnd(width)}${formatTime(atMs)}  ${printable(action)} ${paint.place(printable(subject))}`,
      ...details.map((detail) => ' '.repeat(width) + printable(detail.replace(/\s+/g, ' '))),
    ];
  });
  return `${lines.join('\n')}\n`;
}

const chainColumns: readonly Column<AuditVerdict['chains'][number]>[] = [
  { head: 'CHAIN', cell: ({ name }) => name },
  { head: 'RECORDS', cell: ({ records }) => String(records) },
  { head: 'DROPPED', cell: ({ dropped }) => String(dropped) },
  { head: 'NEWEST HASH', cell: ({ hash }) => hash.slice(0, 24) },
];

export function formatAuditVerdict(
  { chains, problem }: AuditVerdict,
  context: CellContext,
): string {
  const { paint } = context;
  if (problem !== null) return `${paint.bad('not verified')}: ${printable(problem)}\n`;
  const count = chains.reduce((sum, { records }) => sum + records, 0);
  const table =
    count === 0 ? '' : formatTable(gridOf(chainColumns, chains, context), context.lineWidth);
  return `${paint.good('verified')}: ${count} ${count === 1 ? 'record' : 'records'}\n${table}`;
}
