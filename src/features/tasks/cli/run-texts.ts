/** Formats the results of runs for the command line and the dashboard. */
import type { PartView, RunView } from '../core/run-view.ts';

/** How many missing sites and nodes a one-line summary names. */
const NAMES_MAX = 5;

/** The last line of the part's output, or else the reason for its state. */
export function resultOf({ output, reason }: PartView): string {
  return output.trimEnd().split('\n').at(-1) || reason;
}

/**
 * Whether the exit code says all that is known about a failure. It does not if the program has
 * succeeded, but its output files could not be stored.
 */
export function isExplainedByExitCode({ exitCode, reason }: PartView): boolean {
  return Boolean(exitCode) && reason === `exited with code ${exitCode}`;
}

/** Whether the run is waiting for the part's site or node, or has stopped waiting for it. */
export function isMissing({ isWaiting, state }: PartView): boolean {
  return isWaiting === true || state === 'MISSED';
}

/** Names the sites and nodes that the run has no result from because they are offline. */
export function listMissing({ parts }: RunView, most = NAMES_MAX): string {
  const names = [...new Set(parts.filter(isMissing).map(({ node, reason }) => node || reason))];
  const more = names.length > most ? ` and ${names.length - most} more` : '';
  return `${names.slice(0, most).join(', ')}${more}`;
}

/** Explains in one line why the run has not succeeded, with the cause of a failure first. */
export function explainRun(run: RunView): string {
  const { parts } = run;
  if (parts.length <= 1) return parts[0]?.state === 'SUCCEEDED' ? '' : (parts[0]?.reason ?? '');
  const others = parts.filter(
    (part) => part.state !== 'SUCCEEDED' && part.reason !== '' && !isMissing(part),
  );
  const failed = others.filter(({ state }) => state === 'FAILED' || state === 'TIMED_OUT');
  const [first] = [...failed, ...others];
  const more = failed.length > 1 ? ` and ${failed.length - 1} more` : '';
  const cause = first?.node ? `${first.reason} (on ${first.node}${more})` : first?.reason;
  const missing = listMissing(run);
  return [cause, missing && `missing: ${missing}`].filter(Boolean).join('; ');
}
