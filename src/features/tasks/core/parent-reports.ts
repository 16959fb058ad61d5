/**
 * Builds a cluster's reports to its parent about the attempts leased to the cluster. Each of these
 * attempts is a run here.
 */

import { limits } from '../../../core/base/limits/limits.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { isStalled, type PartEnd, type PartRecord, type TaskRun } from './records.ts';
import { limitReport, shortenOutputs } from './result-size.ts';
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
    const { parallel, retries } = this.#queue.workOf(run).rules;
    if (endedAtMs === undefined) return this.#interimReportOf(run, typeof parallel !== 'number');
    const revision = parts.some(({ overdue }) => overdue !== undefined) ? run.revision : undefined;
    if (typeof parallel === 'number')
      return first?.end
        ? { ...resultOf(first.end), id, revision, failures: first.failures }
        : { id, outcome: 'returned' };
    // Report all retries as used up, because the nodes have already retried the task.
    return limitReport({ ...summaryOfPlaces(parts), id, revision, failures: retries + 1 });
  }

  /**
   * Reports when the run has nothing left to do but wait, and when it continues. Other changes are
   * not worth a report, which repeats the results of all nodes.
   */
  #interimReportOf(run: TaskRun, hasPlaces: boolean): TaskReport {
    const { id, parts, revision } = run;
    const last = this.reports.get(id);
    if (revision === undefined) return last ?? { id };
    const reasons = isStalled(run) ? parts.flatMap(({ wait }) => wait?.reason ?? []) : [];
    const reason =
      reasons.length > 0 ? reportedReason([...new Set(reasons)].join('; ')) : undefined;
    if (last && (last.revision === revision || (reason ?? last.reason) === undefined)) return last;
    const places = hasPlaces ? shortenOutputs(resultsOfPlaces(parts)) : undefined;
    return limitReport({ id, outcome: 'pending', revision, reason, places });
  }
}

/**
 * The results of individual nodes, including nodes inside clusters. The outcome of an unfinished
 * node is `pending` if the run is waiting for it, and missing otherwise.
 */
export function resultsOfPlaces(parts: readonly PartRecord[]): Result[] {
  return parts.flatMap(({ child, end, isExcluded, place, progress, wait }): Result[] => {
    if (isExcluded) return [];
    const node = end?.node ?? child ?? place ?? '';
    const places = (end ?? progress)?.places;
    if (!places)
      return [end ? resultOf(end) : { node, outcome: wait && 'pending', reason: wait?.reason }];
    // The first segment of the node's path is the cluster's name.
    const cluster = node.split('/', 1)[0] ?? '';
    return places.map((result) => ({
      ...result,
      node: result.node ? `${cluster}/${result.node}`.slice(0, limits.nodePathLength) : cluster,
    }));
  });
}

function resultOf(end: PartEnd): Result {
  const { exitCode, node, outcome, output, outputs, ranMs, reason } = end;
  return { exitCode, node, outcome: outcome ?? 'refused', output, outputs, ranMs, reason };
}

/** The outcomes that explain why a run did not succeed, the most informative first. */
const CAUSES = ['failed', 'timedOut', 'refused', 'interrupted', 'missed', 'returned'] as const;

function summaryOfPlaces(parts: readonly PartRecord[]): Result & Pick<TaskReport, 'places'> {
  const places = shortenOutputs(resultsOfPlaces(parts));
  const others = places.filter(({ outcome }) => outcome !== 'succeeded');
  const [cause = others[0]] = CAUSES.flatMap((one) =>
    others.filter(({ outcome }) => outcome === one),
  );
  if (!cause) return { outcome: 'succeeded', places };
  const { node, outcome = 'missed', reason = outcome } = cause;
  const count = `${others.length} of ${places.length} did not succeed`;
  // After a refusal or a return, the parent would queue the part again and discard the results of
  // the nodes that did run it.
  const isKept =
    outcome === 'missed' ||
    outcome === 'timedOut' ||
    places.every((place) => place.outcome === 'refused');
  return {
    outcome: isKept ? outcome : 'failed',
    reason: places.length === 1 ? reason : reportedReason(`${reason} (on ${node}; ${count})`),
    places,
  };
}
