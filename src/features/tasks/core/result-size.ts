/** Keeps task results within the size limits of messages and log entries. */
import { limits } from '../../../core/base/limits/limits.ts';
import { jsonSizeOf } from '../../../core/model/messages/json-size.ts';
import { taskLimits } from './limits.ts';
import { filesOf } from './store-outputs.ts';
import type { TaskReport } from './task-messages.ts';

type Result = Pick<TaskReport, 'output' | 'reason'>;

/** Returns as many of the leading results as fit into one message, and always at least one. */
export function firstThatFit<T>(results: Iterable<T>, reportOf: (result: T) => TaskReport): T[] {
  const first: T[] = [];
  let length = 0;
  for (const result of results) {
    length += jsonSizeOf(reportOf(result));
    if (first.length > 0 && length > taskLimits.taskResultsLength) return first;
    first.push(result);
  }
  return first;
}

/** Makes a cluster's report small enough for a message and for a log entry. */
export function limitReport(report: TaskReport): TaskReport {
  if (!report.places) return report;
  return shortenReport(report, (one) => jsonSizeOf(one) <= taskLimits.taskReportBytes);
}

/**
 * Shortens the strings of a report that is too large and, in the worst case, drops the results of
 * its nodes.
 */
export function shortenReport(
  report: TaskReport,
  fits: (report: TaskReport) => boolean,
): TaskReport {
  for (let length: number = limits.taskOutputLength; length > 0; length = Math.floor(length / 2)) {
    const places = report.places?.map((place) => withTexts(place, length));
    const shortened = { ...withTexts(report, length), places };
    if (fits(shortened)) return shortened;
  }
  const { failures, id, node, outcome, places = [], ranMs, revision } = report;
  const reason = `the results of its ${places.length} nodes are too large for one report`;
  const isLost = outcome === 'succeeded' && filesOf(report).length > 0;
  return { id, node, outcome: isLost ? 'failed' : outcome, reason, ranMs, revision, failures };
}

function withTexts<T extends Result>(result: T, length: number): T {
  const { output, reason } = result;
  return { ...result, output: output?.slice(-length), reason: reason?.slice(0, length) };
}

/** Shortens the outputs of many nodes, so that their results fit into one message. */
export function shortenOutputs<T extends Result>(places: readonly T[]): T[] {
  const length = Math.floor(taskLimits.taskResultsLength / Math.max(1, places.length));
  return places.map((place) =>
    place.output === undefined || place.output.length <= length
      ? place
      : { ...place, output: place.output.slice(-length) },
  );
}
