/** Lines of `Name:    value`, with aligned values. */
import type { Grid } from './columns.ts';
import { printablePainted } from './painter.ts';
import { formatTable } from './table.ts';
import { wrapText } from './wrap-text.ts';

export type Field = readonly [name: string, value: string];

export function formatFields(fields: readonly Field[]): string {
  const width = Math.max(...fields.map(([name]) => name.length)) + 3;
  return fields
    .map(([name, value]) =>
      `${`${name}:`.padEnd(width)}${value.replace(/\n/g, `\n${' '.repeat(width)}`)}`.trimEnd(),
    )
    .map((line) => `${printablePainted(line)}\n`)
    .join('');
}

const SECTION_INDENT = 2;

function indent(text: string): string {
  return text.replace(/^(?=.)/gm, ' '.repeat(SECTION_INDENT));
}

export function section(title: string, text: string): string {
  return `\n${title}:\n${indent(text)}`;
}

/** Formats sentences for a section. On a terminal, they wrap within `lineWidth`. */
export function formatSectionLines(lines: readonly string[], lineWidth = Infinity): string {
  return lines.map((one) => `${wrapText(one, lineWidth - SECTION_INDENT).join('\n')}\n`).join('');
}

/** Formats a table that fits into `lineWidth` with the indentation of a section. */
export function formatSectionTable(grid: Grid, lineWidth: number | undefined): string {
  return formatTable(grid, lineWidth && lineWidth - SECTION_INDENT);
}
