/** Fits the results of tasks into the report that a replica attaches to its vote (ADR 0011). */
import type { FeatureFields } from '../../../../core/model/messages/feature-fields.ts';
import type { PeerReport } from '../../../../core/model/messages/peer-report.ts';
import type { ByteBudget } from '../../../../core/orchestrator/feature.ts';
import { shortenReport } from '../result-size.ts';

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
  const fits = (report: TaskResult['report']) => sizeOf([{ ...first, report }]) <= maxBytes;
  const fitting = [{ ...first, report: shortenReport(first.report, fits) }];
  let bytes = sizeOf(fitting);
  for (const result of others) {
    bytes += sizeOf(result) + 1;
    if (bytes > maxBytes) break;
    fitting.push(result);
  }
  return fitting;
}
