/** Lines of `Name:    value`, with aligned values. */
import { printablePainted } from './painter.ts';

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

export const SECTION_INDENT = 2;

function indent(text: string): string {
  return text.replace(/^(?=.)/gm, ' '.repeat(SECTION_INDENT));
}

export function section(title: string, text: string): string {
  return `\n${title}:\n${indent(text)}`;
}
