/**
 * Streams the output of a run while it is in progress, and exits with a code that reflects its
 * result.
 */

import { once } from 'node:events';
import type { ApiClient } from '../../../cli/api/api-client.ts';
import { followLogs } from '../../../cli/api/follow-logs.ts';
import { Exit } from '../../../cli/exit-codes.ts';
import { printable, type Shell } from '../../../cli/shell.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { PartView, RunView } from '../core/run-view.ts';
import { RunClient } from './run-client.ts';
import { explainRun, isExplainedByExitCode, isMissing, listMissing } from './run-texts.ts';

/**
 * A run that finishes within this time needs no output stream, because its result contains all of
 * the output.
 */
const SHORT_MS = 500;
const WAIT_MS = 20_000;
/** Long enough for a site to reconnect after a brief loss of its link. */
const STALLED_MS = 10_000;
const REASONS_MAX = 5;

/**
 * Shows the run's output, and resolves when the run has finished. A run with several parts is also
 * returned unfinished, once it has waited a while for nothing but offline sites or nodes.
 */
export async function showRun(client: ApiClient, shell: Shell, id: string): Promise<RunView> {
  const runs = new RunClient(client.transport);
  let run = await runs.get(id, SHORT_MS);
  let shown = 0;
  let waitsFor = '';
  let stalledPolls = 0;
  for (;;) {
    const [part] = run.parts;
    if (explainWait(run) !== waitsFor) {
      waitsFor = explainWait(run);
      if (waitsFor !== '') shell.stderr.write(`waiting: ${printable(waitsFor)}\n`);
    }
    const hasEnded = run.endedAtMs !== null;
    if (run.parts.length > 1 || !part || part.isCluster) {
      stalledPolls = isStalled(run) ? stalledPolls + 1 : 0;
      if (hasEnded || stalledPolls * SHORT_MS > STALLED_MS) {
        showParts(shell, run);
        return run;
      }
    } else if (part.attempt > shown && part.state !== 'QUEUED' && !isMissing(part)) {
      if (hasEnded && part.output.length < limits.taskOutputLength) shell.stdout.write(part.output);
      // A node that has not started the attempt yet has no output, and closes the stream
      // immediately.
      else if (await showAttempt(client, shell, id, part)) shown = part.attempt;
    }
    if (hasEnded) return run;
    run = await runs.get(id, SHORT_MS);
  }
}

/** Why the run is not making progress, or an empty string. */
export function explainWait({ parts }: RunView): string {
  const waiting = parts.filter(({ isWaiting, state }) => isWaiting || state === 'QUEUED');
  const reasons = [...new Set(waiting.map(({ reason }) => reason))].filter(Boolean);
  const more = reasons.length > REASONS_MAX ? [`${reasons.length - REASONS_MAX} more`] : [];
  return [...reasons.slice(0, REASONS_MAX), ...more].join('; ');
}

function isStalled({ parts }: RunView): boolean {
  const open = parts.filter(({ state }) => state === 'QUEUED' || state === 'RUNNING');
  return open.length > 0 && open.every(({ isWaiting }) => isWaiting);
}

/**
 * Streams the output of an attempt, and returns whether there was any. If the node no longer has
 * the output, it falls back to the tail in the run's result.
 */
async function showAttempt(
  client: ApiClient,
  shell: Shell,
  id: string,
  shown: PartView,
): Promise<boolean> {
  try {
    return await streamPart(client, shell, shown);
  } catch (error) {
    // These errors mean that the attempt is over, for example because a cluster has already started
    // another one.
    const isOver = error instanceof CodedError && ['not_found', 'unavailable'].includes(error.code);
    if (!isOver) throw error;
    const [part] = (await new RunClient(client.transport).get(id, WAIT_MS)).parts;
    if (part?.id !== shown.id) return false;
    shell.stdout.write(part.output);
    return part.output !== '';
  }
}

/** Streams the output until the attempt finishes, and returns whether there was any. */
export async function streamPart(
  client: ApiClient,
  shell: Shell,
  { id, node, state }: PartView,
): Promise<boolean> {
  const warn = (text: string) => void shell.stderr.write(`warning: ${text}\n`);
  const output = followLogs(client, id, {
    // Name the node only for a finished attempt, because the cluster knows where a running one is.
    node: state === 'RUNNING' ? undefined : node,
    lost: () => warn('connection lost; retrying'),
    missing: () => warn('some output is missing here because the node deleted it'),
  });
  let hasOutput = false;
  for await (const bytes of output) {
    hasOutput = true;
    if (!shell.stdout.write(bytes)) await once(shell.stdout, 'drain');
  }
  return hasOutput;
}

/** Prints the last lines of each part's output, labelled with its node. */
function showParts(shell: Shell, { parts }: RunView): void {
  const width = Math.max(...parts.map(({ node }) => node.length));
  for (const { node, output, reason, state } of parts) {
    const text = output === '' && state !== 'SUCCEEDED' ? `${state}: ${reason}` : output;
    for (const line of text.replace(/\n$/, '').split('\n'))
      shell.stdout.write(printable(`${node.padEnd(width)} | ${line}\n`));
  }
}

/** The same exit codes as timeout(1) and shells. */
const TIMED_OUT = 124;
const NOT_STARTED = 127;
const CANCELLED = 130;
/** EX_TEMPFAIL of sysexits.h: nothing has failed, but results from offline places are missing. */
const INCOMPLETE = 75;

/** Throws an error with a suitable exit code unless the run has succeeded. */
export function endAs(shell: Shell, run: RunView): void {
  const { endedAtMs, parts } = run;
  const failed = parts.filter(({ state }) => state !== 'SUCCEEDED');
  const first = failed.find((part) => !isMissing(part) && part.state !== 'CANCELLED') ?? failed[0];
  if (!first) return;
  if (parts.length > 1) {
    const count = `${failed.length} of ${parts.length} parts did not succeed`;
    shell.stderr.write(
      `error: ${printable([explainRun(run), count].filter(Boolean).join('; '))}\n`,
    );
  } else if (!isExplainedByExitCode(first) || first.state !== 'FAILED')
    shell.stderr.write(`error: ${first.state}${textOf(first)}\n`);
  if (endedAtMs === null) {
    const id = printable(run.id);
    shell.stderr.write(
      `${id} is still waiting for ${printable(listMissing(run))}. To follow it: tendril task wait ${id}. To cancel it: tendril task cancel ${id}\n`,
    );
  }
  throw new Exit(codeOf(first));
}

function textOf({ reason }: PartView): string {
  return reason === '' ? '' : `: ${printable(reason)}`;
}

function codeOf(part: PartView): number {
  const { exitCode, state } = part;
  if (isMissing(part)) return INCOMPLETE;
  if (state === 'TIMED_OUT') return TIMED_OUT;
  // The run has failed, because its output files are missing or 0 is not in `successExitCodes`.
  if (exitCode === 0) return 1;
  return exitCode ?? (state === 'CANCELLED' ? CANCELLED : NOT_STARTED);
}
