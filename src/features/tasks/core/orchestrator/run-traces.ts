/**
 * The spans of traced runs (ADR 0043). Runs have no events, so each keeps its own trace context,
 * and a lease passes it on to a cluster.
 */
import type { TraceContext } from '../../../../core/model/trace.ts';
import type { Changes } from '../../../../core/orchestrator/state/changes.ts';
import { contextBelow } from '../../../../core/orchestrator/state/open-traces.ts';
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { TaskChanges } from '../changes.ts';
import { attemptId, type PartOfRun } from '../records.ts';
import { runView } from '../run-views.ts';

/** The span of the part's latest lease, which is the same when the lease is sent again. */
export function traceOfLease(state: OrchestratorState, one: PartOfRun): TraceContext | undefined {
  return one.run.trace && contextBelow(state, one.run.trace, attemptId(one));
}

/** Call it once for each log entry that changes runs, after the last change. */
export function traceRuns(state: OrchestratorState, changes: Changes): void {
  const { orders, traced } = changes.part(TaskChanges);
  for (const { hasEnded, run } of traced) {
    if (!run.trace) continue;
    const subject = `run/${run.id}`;
    const name = hasEnded ? runView(run).state : 'QUEUED';
    const context = contextBelow(state, run.trace, `${subject} ${hasEnded}`);
    const isWarning = hasEnded && name !== 'SUCCEEDED' && name !== 'CANCELLED';
    changes.hops.push({ context, parentSpan: run.trace.span, subject, to: null, name, isWarning });
  }
  for (const [to, { start }] of orders)
    for (const one of start) {
      const { id, trace } = one.run;
      const context = traceOfLease(state, one);
      if (trace && context)
        changes.hops.push({ context, parentSpan: trace.span, subject: `run/${id}`, to });
    }
}
