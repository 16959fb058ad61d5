/**
 * Builds a cluster's reports to its parent about the attempts leased to the cluster. Each of these
 * attempts is a run here.
 */

import type { PartEnd, PartRecord, TaskRun } from './records.ts';
import { shortenOutputs } from './result-size.ts';
import type { TaskReport } from './task-messages.ts';
import type { TaskQueue } from './task-queue.ts';

type Result = NonNullable<TaskReport['places']>[number];

export class ParentReports {
  readonly #queue: TaskQueue;
  /** The reports, keyed by run. A report keeps its object identity until its run changes. */
  readonly reports = new Map<string, TaskReport>();

  constructor(queue: TaskQueue) {
    this.#queue = queue;
  }

  runChanged(id: string): void {
    const run = this.#queue.runs.get(id);
    if (!run) this.reports.delete(id);
    else if (run.isOfParent) this.reports.set(id, this.#reportOf(run));
  }

  /** Call this after the state was replaced by a snapshot. */
  reset(): void {
    this.reports.clear();
    for (const id of this.#queue.runs.keys()) this.runChanged(id);
  }

  #reportOf(run: TaskRun): TaskReport {
    const { id, endedAtMs, parts } = run;
    const [first] = parts;
    if (endedAtMs === undefined) return this.reports.get(id) ?? { id };
    const { parallel, retries } = this.#queue.workOf(run).rules;
    if (typeof parallel === 'number')
      return first?.end
        ? { ...resultOf(first.end), id, failures: first.failures }
        : { id, outcome: 'returned' };
    // Report all retries as used up, because the nodes have already retried the task.
    return { ...summaryOfPlaces(parts), id, failures: retries + 1 };
  }
}

/** The results of individual nodes, including nodes inside clusters. */
export function resultsOfPlaces(parts: readonly PartRecord[]): Result[] {
  return parts.flatMap(({ end }) => {
    if (!end) return [];
    const { node = '', places } = end;
    // The first segment of the node's path is the cluster's name.
    const cluster = node.split('/', 1)[0];
    return places
      ? places.map((place) => ({ ...place, node: `${cluster}/${place.node ?? ''}` }))
      : [resultOf(end)];
  });
}

function resultOf(end: PartEnd): Result {
  const { exitCode, node, outcome, output, outputs, ranMs, reason } = end;
  return { exitCode, node, outcome: outcome ?? 'refused', output, outputs, ranMs, reason };
}

function summaryOfPlaces(parts: readonly PartRecord[]): Result & Pick<TaskReport, 'places'> {
  const places = shortenOutputs(resultsOfPlaces(parts));
  const failed = places.filter(({ outcome }) => outcome !== 'succeeded');
  const [first] = failed;
  return first
    ? { outcome: first.outcome, reason: `${failed.length} of ${places.length} have failed`, places }
    : { outcome: 'succeeded', places };
}
