/** Formats audit records: a line for each, and below it the sender and the difference. */

import { formatBytes } from '../../core/base/quantity.ts';
import type {
  AuditRecord,
  AuditVerdict,
  FieldChange,
  Sender,
} from '../../core/model/views/audit.ts';
import { printable } from '../shell.ts';
import { formatTime } from './age.ts';
import { type CellContext, type Column, gridOf } from './columns.ts';
import { formatTable } from './table.ts';

export function formatAuditRecords(
  records: readonly AuditRecord[],
  { paint }: CellContext,
): string {
  const width = String(records.at(-1)?.number).length + 2;
  const lines = records.flatMap(({ action, atMs, changes, number, sender, subject, unlisted }) => {
    const details = [describeSender(sender), ...changes.map(describeChange)];
    if (unlisted > 0) details.push(`and ${unlisted} more fields`);
    return [
      `${String(number).padEnd(width)}${formatTime(atMs)}  ${printable(action)} ${paint.place(printable(subject))}`,
      ...details.map((detail) => ' '.repeat(width) + printable(detail.replace(/\s+/g, ' '))),
    ];
  });
  return `${lines.join('\n')}\n`;
}

function describeSender({ address, name, parents, token }: Sender): string {
  const parts = [`by ${name}`];
  if (token !== undefined && !name.includes(token)) parts.push(`with token ${token}`);
  if (address !== undefined) parts.push(`from ${address}`);
  if (parents !== undefined) parts.push(`through ${parents.join(', ')}`);
  return parts.join(' ');
}

function describeChange({ after, before, field }: FieldChange): string {
  const shown = (value: string) => {
    if (!/^\d+$/.test(value)) return value;
    if (field.endsWith('AtMs')) return formatTime(Number(value));
    return /\.(?:memory|disk)$/.test(field) ? formatBytes(Number(value)) : value;
  };
  if (before === null) return `+ ${field}: ${shown(after ?? '')}`;
  if (after === null) return `- ${field}: ${shown(before)}`;
  return `~ ${field}: ${before === after ? after : `${shown(before)} -> ${shown(after)}`}`;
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
  const table = count === 0 ? '' : formatTable(gridOf(chainColumns, chains, context));
  return `${paint.good('verified')}: ${count} ${count === 1 ? 'record' : 'records'}\n${table}`;
}
