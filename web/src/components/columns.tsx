/** Columns that many tables have. */
import type { HealthCondition } from '../state/health.ts';
import { Age } from './age.tsx';
import { Badge } from './badge.tsx';
import type { TableColumn } from './table.tsx';

export function linkColumn<Row>(
  title: string,
  value: (row: Row) => string | number,
  hrefOf: (row: Row) => string,
): TableColumn<Row> {
  return {
    title,
    value,
    cell: (row) => value(row) !== '' && <a href={hrefOf(row)}>{value(row)}</a>,
  };
}

export function stateColumn<Row>(conditionOf: (row: Row) => HealthCondition): TableColumn<Row> {
  return {
    title: 'State',
    width: '7.5rem',
    value: (row) => conditionOf(row).label,
    cell: (row) => <Badge {...conditionOf(row)} />,
  };
}

export function ageColumn<Row>(sinceMs: (row: Row) => number): TableColumn<Row> {
  return {
    title: 'Age',
    width: '4.5rem',
    value: (row) => -sinceMs(row),
    cell: (row) => <Age sinceMs={sinceMs(row)} />,
  };
}
