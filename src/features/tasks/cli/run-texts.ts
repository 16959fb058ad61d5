/** Formats the results of runs for the command line and the dashboard. */
import type { PartView } from '../core/run-view.ts';

/** The last line of the part's output, or else the reason for its state. */
export function resultOf({ output, reason }: PartView): string {
  return output.trimEnd().split('\n').at(-1) || reason;
}
