/** The tail of an instance's output, within limits that keep the page fast. */

export const TAIL_LINES = 1_000;
export const TAIL_CHARACTERS = 256 * 1024;

/** Colours and cursor movements (ECMA-48, section 5.4). */
const CONTROL_SEQUENCE = new RegExp(`${String.fromCharCode(0x1b)}\\[[0-?]*[ -/]*[@-~]`, 'g');

export function appendOutput(tail: string, more: string): string {
  const text = (tail + more).slice(-TAIL_CHARACTERS).replace(CONTROL_SEQUENCE, '');
  const lines = text.split('\n');
  return lines.slice(-TAIL_LINES - (text.endsWith('\n') ? 1 : 0)).join('\n');
}
