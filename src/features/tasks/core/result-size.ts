/** Keeps task results within the size limits of messages and log entries. */
import { taskLimits } from './limits.ts';
import type { TaskReport } from './task-messages.ts';

/** The approximate length of a result without its strings. */
const FIELDS_LENGTH = 250;

type Result = Pick<TaskReport, 'output' | 'reason'>;

function lengthOf({ output = '', reason = '' }: Result): number {
  return FIELDS_LENGTH + output.length + reason.length;
}

/** Returns as many of the leading results as fit into one message, and always at least one. */
export function firstThatFit<T>(results: Iterable<T>, reportOf: (result: T) => TaskReport): T[] {
  const first: T[] = [];
  let length = 0;
  for (const result of results) {
    const { places = [], ...own } = reportOf(result);
    for (const one of [own, ...places]) length += lengthOf(one);
    if (first.length > 0 && length > taskLimits.taskResultsLength) return first;
    first.push(result);
  }
  return first;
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
