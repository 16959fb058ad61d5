/**
 * Encodes the report on its children that a replica attaches to its vote (leadership on demand, ADR
 * 0013).
 */
import { limits } from '../../core/base/limits/limits.ts';
import { type PeerReport, peerReportSchema } from '../../core/model/messages/peer-report.ts';
import { filesOf } from '../../features/tasks/core/store-outputs.ts';
import type { TaskReport } from '../../features/tasks/core/task-messages.ts';

type TaskResult = NonNullable<PeerReport['tasks']>[number];

/**
 * The maximum share of a report that task results may take, so that the leader learns about
 * children too.
 */
const TASKS_SHARE = 1 / 2;

/**
 * Omits what does not fit. The leader places instances only on children that it knows. Further task
 * results follow once it has recorded the first ones.
 */
export function encodeReport(
  report: PeerReport,
  maxBytes: number = limits.peerAttachmentBytes,
): Uint8Array {
  const tasks = report.tasks && firstResults(report.tasks, maxBytes * TASKS_SHARE);
  for (let { children } = report; ; children = children.slice(0, Math.floor(children.length / 2))) {
    const bytes = Buffer.from(JSON.stringify({ ...report, children, tasks }));
    if (bytes.length <= maxBytes || children.length === 0) return bytes;
  }
}

/** Returns null if the attachment is invalid. */
export function decodeReport(attachment: Uint8Array): PeerReport | null {
  try {
    const parsed = peerReportSchema.safeParse(JSON.parse(new TextDecoder().decode(attachment)));
    return parsed.success ? parsed.data : null;
  } catch {
    return null;
  }
}

/** Returns at least one result, because the others are queued behind it. */
function firstResults(results: readonly TaskResult[], maxBytes: number): readonly TaskResult[] {
  const [first, ...others] = results;
  if (first === undefined) return [];
  const fitting = [shortened(first, maxBytes)];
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
function shortened({ child, report }: TaskResult, maxBytes: number): TaskResult {
  for (let length: number = limits.taskOutputLength; length > 0; length = Math.floor(length / 2)) {
    const places = report.places?.map((place) => withTexts(place, length));
    const result = { child, report: { ...withTexts(report, length), places } };
    if (sizeOf([result]) <= maxBytes) return result;
  }
  const { id, node, outcome, places = [], ranMs } = report;
  const reason = `the results of its ${places.length} nodes are too large for one report`;
  const isLost = outcome === 'succeeded' && filesOf(report).length > 0;
  return { child, report: { id, node, outcome: isLost ? 'failed' : outcome, reason, ranMs } };
}

function withTexts<Result extends Pick<TaskReport, 'output' | 'reason'>>(
  result: Result,
  length: number,
): Result {
  const { output, reason } = result;
  return { ...result, output: output?.slice(-length), reason: reason?.slice(0, length) };
}

function sizeOf(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value));
}
