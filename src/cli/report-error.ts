/** Prints an error: the problem, a line for each detail, and a hint. */

import { CodedError } from '../core/model/errors.ts';
import { HintedError } from './hinted-error.ts';
import { painter } from './output/painter.ts';
import { printable, type Shell, wantsColour } from './shell.ts';
import { formatDetail } from './texts/error-details.ts';

/**
 * Prints an error. `help` is the command that explains the usage, and is suggested if the request
 * was invalid.
 */
export function reportError(
  shell: Pick<Shell, 'env' | 'stderr'>,
  error: unknown,
  help: string,
): void {
  const paint = painter(wantsColour(shell, shell.stderr));
  const labels = { label: paint.bad('error:'), hintLabel: paint.dim('hint:') };
  const isUsage =
    error instanceof CodedError && error.code === 'invalid_request' && error.details.length === 0;
  const hint = isUsage && !(error instanceof HintedError) ? help : undefined;
  shell.stderr.write(formatError(error, labels, hint));
}

/**
 * The maximum number of details to print. A file with a thousand errors usually has only one or two
 * causes.
 */
const DETAILS_SHOWN = 20;

export function formatError(
  error: unknown,
  labels = { label: 'error:', hintLabel: 'hint:' },
  hint = error instanceof CodedError ? error.hint : '',
): string {
  if (!(error instanceof CodedError)) {
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    return `${labels.label} ${printable(text)}\n  ${labels.hintLabel} This is a bug in Tendril. Please report it with these lines.\n`;
  }
  const lines = [`${labels.label} ${printable(error.message)}`];
  for (const detail of error.details.slice(0, DETAILS_SHOWN))
    lines.push(`  ${printable(formatDetail(detail))}`);
  if (error.details.length > DETAILS_SHOWN)
    lines.push(`  ... and ${error.details.length - DETAILS_SHOWN} more`);
  // Omit a hint that only refers to the details, because they are printed just above.
  if (hint && !pointsToDetails(error) && !namesRemedy(error))
    lines.push(`  ${labels.hintLabel} ${printable(hint)}`);
  return `${lines.join('\n')}\n`;
}

function pointsToDetails(error: CodedError): boolean {
  return error.details.length > 0 && error.hint.startsWith('Fix the fields listed');
}

/** The general hint for a conflict would distract from a command that the message names. */
function namesRemedy(error: CodedError): boolean {
  const isGeneral = error.code === 'conflict' && !(error instanceof HintedError);
  return isGeneral && error.message.includes('run tendril ');
}
