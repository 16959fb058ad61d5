/** Word-wraps strings for a terminal. */
import type { Shell } from '../shell.ts';

export const LINE_WIDTH = 80;

/** The width of the terminal, or undefined for a pipe or a file. */
export function lineWidthOf({ stdout }: Pick<Shell, 'stdout'>): number | undefined {
  return stdout.isTTY ? stdout.columns || LINE_WIDTH : undefined;
}

/** Breaks only at spaces, so that a long name or path can still be copied. */
export function wrapText(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last === undefined || last.length + 1 + word.length > width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
