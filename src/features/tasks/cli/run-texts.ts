/** Results of runs, in words. The command line and the dashboard share them. */
import type { PartView } from '../core/run-view.ts';

/** The last line of its output, or else the reason of its state. */
export function resultOf({ output, reason }: PartView): string {
  return output.trimEnd().split('\n').at(-1) || reason;
}
