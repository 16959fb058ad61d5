/**
 * Tables as in kubectl: no borders, three spaces between columns, and `-` for an empty cell.
 *
 * Nothing is ever truncated. In a pipe, a row is one line. On a terminal that is too narrow, the
 * last column wraps if it has room, and otherwise columns move below their row as `HEAD: value`.
 */
import { stripVTControlCharacters } from 'node:util';
import type { Grid } from './columns.ts';
import { wrapText } from './wrap-text.ts';

const GAP = '   ';
const INDENT = '  ';
/** Text is hard to read in a narrower column. */
const WRAPPED_WIDTH_MIN = 24;

/** `lineWidth` is the width of the terminal, or undefined for a pipe. */
export function formatTable(grid: Grid, lineWidth: number | undefined): string {
  return formatRows(grid, lineWidth).join('');
}

/** Formats the head, which may be empty, and each row. `widths` aligns them with earlier rows. */
export function formatRows(
  { head, rows }: Grid,
  lineWidth = Infinity,
  widths: readonly number[] = widthsOf(rows),
): string[] {
  const columns = (rows[0] ?? head).map((_, at) => ({
    at,
    width: Math.max(widths[at] ?? 0, head[at]?.length ?? 0, 1),
  }));
  const kept = [...columns];
  const room = () => kept.slice(0, -1).reduce((n, { width }) => n - width - GAP.length, lineWidth);
  const fits = ({ at, width }: (typeof columns)[number]) =>
    width <= room() ||
    (room() >= WRAPPED_WIDTH_MIN &&
      rows.every((row) => row[at]?.split(/\s/).every((word) => visibleLength(word) <= room())));
  // An empty column goes first, and then the widest. The left half identifies the row, so it stays.
  const gainOf = ({ at, width }: (typeof columns)[number]) => (widths[at] ? width : lineWidth);
  for (let last = kept.at(-1); last && kept.length > 1 && !fits(last); last = kept.at(-1)) {
    const right = kept.slice(Math.ceil(kept.length / 2));
    kept.splice(kept.indexOf(right.reduce((a, b) => (gainOf(a) > gainOf(b) ? a : b))), 1);
  }
  const moved = columns.filter((column) => !kept.includes(column));

  const formatLine = (row: readonly string[]) => {
    const cells = kept.map(({ at }, index) =>
      wrapCell(row[at] ?? '', index === kept.length - 1 ? room() : Infinity),
    );
    const pad = (text = '', width = 0) =>
      text + ' '.repeat(Math.max(0, width - visibleLength(text)));
    return Array.from({ length: Math.max(...cells.map(({ length }) => length)) }, (_, line) => {
      const padded = cells.map((lines, index) => pad(lines[line], kept[index]?.width));
      return `${padded.join(GAP).trimEnd()}\n`;
    }).join('');
  };
  const formatRow = (row: readonly string[]) => {
    const fields = moved.flatMap(({ at }) =>
      row[at] ? `${head[at] ? `${head[at]}: ` : ''}${row[at]}` : [],
    );
    return formatLine(row.map((cell) => cell || '-')) + formatBelow(fields, lineWidth);
  };
  return [head.length > 0 ? formatLine(head) : '', ...rows.map(formatRow)];
}

/** Short fields share a line, and long ones wrap. */
function formatBelow(fields: readonly string[], lineWidth: number): string {
  const lines: string[] = [];
  for (const field of fields) {
    const joined = `${lines.at(-1)}${GAP}${field}`;
    if (lines.length > 0 && visibleLength(joined) <= lineWidth) lines[lines.length - 1] = joined;
    else
      for (const [at, line] of wrapCell(field, lineWidth - 2 * INDENT.length).entries())
        lines.push(INDENT.repeat(at === 0 ? 1 : 2) + line);
  }
  return lines.map((line) => `${line}\n`).join('');
}

function wrapCell(cell: string, width: number): string[] {
  return cell
    .split('\n')
    .flatMap((line) => (visibleLength(line) <= width ? line : wrapText(line, width)));
}

/** The width of the widest cell in each column, but at least its `earlier` width. */
export function widthsOf(rows: Grid['rows'], earlier: readonly number[] = []): number[] {
  const widths = [...earlier];
  for (const row of rows)
    for (const [at, cell] of row.entries())
      widths[at] = Math.max(widths[at] ?? 0, ...cell.split('\n').map(visibleLength));
  return widths;
}

function visibleLength(cell: string): number {
  // Most cells are plain ASCII, and stripping is slow.
  if (!/[^ -~]/.test(cell)) return cell.length;
  return stripVTControlCharacters(cell).replace(/[\p{Mn}\p{Me}\p{Cf}]/gu, '').length;
}
