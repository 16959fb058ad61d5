/** Tables as in kubectl: no borders, three spaces between columns. */
import { stripVTControlCharacters } from 'node:util';
import Table from 'cli-table3';
import type { Grid } from './columns.ts';

export const COLUMN_GAP = 3;

const NO_BORDER = {
  top: '',
  'top-mid': '',
  'top-left': '',
  'top-right': '',
  bottom: '',
  'bottom-mid': '',
  'bottom-left': '',
  'bottom-right': '',
  left: '',
  'left-mid': '',
  mid: '',
  'mid-mid': '',
  right: '',
  'right-mid': '',
  middle: ' '.repeat(COLUMN_GAP),
};

/** Formats a table. An empty cell is shown as `-`, so that scripts can split the columns. */
export function formatTable(grid: Grid, widths: readonly number[] = []): string {
  const head = widths.length > 0 ? [] : [...grid.head];
  const table = new Table({
    head,
    chars: NO_BORDER,
    // By default cli-table3 colours heads and borders, even in a pipe.
    style: { head: [], border: [], 'padding-left': 0, 'padding-right': 0, compact: true },
  });
  for (const row of grid.rows)
    table.push(row.map((cell, index) => padded(cell === '' ? '-' : cell, widths[index] ?? 0)));
  const lines = table.toString().split('\n');
  return `${lines.map((line) => line.trimEnd()).join('\n')}\n`;
}

/** The width of each column, to align rows that are printed later. */
export function widthsOf(grid: Grid): number[] {
  const columns = grid.head.length > 0 ? grid.head : (grid.rows[0] ?? []).map(() => '');
  return columns.map((head, index) =>
    Math.max(head.length, ...grid.rows.map((row) => visibleLength(row[index] ?? ''))),
  );
}

function padded(cell: string, width: number): string {
  return cell + ' '.repeat(Math.max(0, width - visibleLength(cell)));
}

function visibleLength(cell: string): number {
  return stripVTControlCharacters(cell).length;
}
