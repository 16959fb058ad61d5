/** JSON output. */
import { escapeUnprintable } from '../../core/model/messages/unprintable.ts';

/** Ends with a line feed. With an `indent` of 0, the value takes one line. */
export function formatJson(value: unknown, indent = 2): string {
  return `${escapeUnprintable(JSON.stringify(value, null, indent))}\n`;
}
