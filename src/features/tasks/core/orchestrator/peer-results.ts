/** Fits the results of tasks into the report that a replica attaches to its vote (ADR 0013). */
import { limits } from '../../../../core/base/limits/limits.ts';
import type { FeatureFields } from '../../../../core/model/messages/feature-fields.ts';
import type { PeerReport } from '../../../../core/model/messages/peer-report.ts';
import type { ByteBudget } from '../../../../core/orchestrator/feature.ts';
import { filesOf } from '../store-outputs.ts';
import type { TaskReport } from '../task-messages.ts';

type TaskResult = NonNullable<PeerReport['tasks']>[number];

/**
 * The maximum share of a report that task results may take, so that the leader learns about
 * children too.
 */
const TASKS_SHARE = 1 / 2;

/**
 * Keeps as many task results as fit into their share of the report. The rest follow once the leader
 * has recorded these.
 */
export function fitResults(
  { tasks }: PeerReport,
  { maxBytes, sizeOf }: ByteBudget,
): FeatureFields<'peerReport'> {
  return { tasks: tasks && firstResults(tasks, { maxBytes: maxBytes * TASKS_SHARE, sizeOf }) };
}

/**
 * Returns the first results that fit the budget. The very first one is always included, because it
 * would otherwise block the others.
 */
function firstResults(results: readonly TaskResult[], budget: ByteBudget): TaskResult[] {
  const { maxBytes, sizeOf } = budget;
  const [first, ...others] = results;
  if (first === undefined) return [];
  const fitting = [shortened(first, budget)];
  let bytes = sizeOf(fitting);
  for (const result of others) {
    bytes += sizeOf(result) + 1;
    if (bytes > maxBytes) break;
    fitting.push(result);
  }
  return fitting;
}

/**
 * Shortens the strings of a result that is too large and, in the worst case, drops the results of
 * its nodes.
 */
function shortened({ child, report }: TaskResult, { maxBytes, sizeOf }: ByteBudget): TaskResult {
  for (let length: number = limits.taskOutputLength; length > 0; length = Math.floor(length / 2)) {
    const places = report.places?.map((place) => withTexts(place, length));
    const result = { child, report: { ...withTexts(report, length), places } };
    if (sizeOf([result]) <= maxBytes) return result;
  }
  const { id, node, outcome, places = [], ranMs, revision } = report;
  const reason = `the results of its ${places.length} nodes are too large for one report`;
  const isLost = outcome === 'succeeded' && filesOf(report).length > 0;
  const shown = isLost ? 'failed' : outcome;
  return { child, report: { id, node, outcome: shown, reason, ranMs, revision } };
}

function withTexts<Result extends Pick<TaskReport, 'output' | 'reason'>>(
  result: Result,
  length: number,
): Result {
  const { output, reason } = result;
  return { ...result, output: output?.slice(-length), reason: reason?.slice(0, length) };
}
