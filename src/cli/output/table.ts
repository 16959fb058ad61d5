/** Tables as in kubectl: no borders, three spaces between columns. */
import { stripVTControlCharacters } from 'node:util';
import type { Grid } from './columns.ts';
import { wrapText } from './wrap-text.ts';

export const COLUMN_GAP = 3;

/**
 * Formats a table. An empty cell is shown as `-`, so that scripts can split the columns. With
 * `widths`, the columns are at least that wide and the head is left out.
 */
export function formatTable(grid: Grid, widths: readonly number[] = []): string {
  const head = widths.length > 0 || grid.head.length === 0 ? [] : [grid.head];
  const rows = grid.rows.map((row) => row.map((cell) => (cell === '' ? '-' : cell)));
  const lines = [...head, ...rows].flatMap(splitLines);
  const used = [...widths];
  for (const line of lines)
    for (const [index, cell] of line.entries())
      used[index] = Math.max(used[index] ?? 0, visibleLength(cell));
  const gap = ' '.repeat(COLUMN_GAP);
  const format = (line: readonly string[]) =>
    line.map((cell, index) => padded(cell, used[index] ?? 0)).join(gap);
  return `${lines.map((line) => format(line).trimEnd()).join('\n')}\n`;
}

/** Messages stay readable beside a long subject, even if the table then exceeds the line. */
const MESSAGE_WIDTH_MIN = 24;

/** Fits a table that ends in messages into `lineWidth`, if that is set. */
export function wrapLastColumn(
  grid: Grid,
  lineWidth: number | undefined,
  indent = 0,
  widths: readonly number[] = widthsOf(grid),
): Grid {
  if (lineWidth === undefined) return grid;
  const start = widths.slice(0, -1).reduce((sum, width) => sum + width + COLUMN_GAP, indent);
  const width = Math.max(MESSAGE_WIDTH_MIN, lineWidth - start);
  const rows = grid.rows.map((row) => row.with(-1, wrapText(row.at(-1) ?? '', width).join('\n')));
  return { head: grid.head, rows };
}

/** A cell with line breaks continues in its own column. */
function splitLines(row: readonly string[]): (readonly string[])[] {
  if (!row.some((cell) => cell.includes('\n'))) return [row];
  const cells = row.map((cell) => cell.split('\n'));
  const length = Math.max(...cells.map((lines) => lines.length));
  return Array.from({ length }, (_, at) => cells.map((lines) => lines[at] ?? ''));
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
  // Most cells are plain ASCII, and stripping is slow.
  if (!/[^ -~]/.test(cell)) return cell.length;
  return stripVTControlCharacters(cell).replace(/[\p{Mn}\p{Me}\p{Cf}]/gu, '').length;
}
