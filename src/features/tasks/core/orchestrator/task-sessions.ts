/**
 * Handles the task messages between this orchestrator and its children. After a hello, a child is
 * sent all of its orders again, so a message lost with a session does no harm.
 */

import { scopeOfAttempt } from '../../../../core/access/scopes.ts';
import { limits } from '../../../../core/base/limits/limits.ts';
import { HEARTBEAT_MS } from '../../../../core/model/messages/heartbeat.ts';
import type { PeerReport } from '../../../../core/model/messages/peer-report.ts';
import { withClusterValues } from '../../../../core/model/spec/templates.ts';
import { withoutChanges } from '../../../../core/orchestrator/children/desired.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import { specForChild } from '../../../../services/values/core/child-specs.ts';
import { type OrdersForChild, TaskChanges } from '../changes.ts';
import { taskLimits } from '../limits.ts';
import { ParentReports } from '../parent-reports.ts';
import { attemptId, type PartOfRun } from '../records.ts';
import { limitReport } from '../result-size.ts';
import { acknowledge, countsReport, isAwaited } from '../steps.ts';
import { filesOf } from '../store-outputs.ts';
import type { TaskOrders, TaskReport, TaskWork } from '../task-messages.ts';
import { TaskQueue } from '../task-queue.ts';
import type { WorkRecord } from '../works.ts';
import { traceOfLease } from './run-traces.ts';

/**
 * The maximum number of results in one report to another replica. With maximum-length outputs, this
 * many fill half of a vote's attachment (`peerAttachmentBytes`).
 */
const PEER_RESULTS = 64;

export class TaskSessions {
  readonly #context: OrchestratorContext;
  readonly forParent: ParentReports;
  /** Results that are not recorded yet, by the id of the attempt. */
  readonly results = new Map<string, { readonly child: string; readonly report: TaskReport }>();
  readonly #newlyLeased = new Set<string>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.forParent = new ParentReports(context.state.part(TaskQueue));
    context.feed.subscribe({ observationsReset: () => this.results.clear() });
  }

  /** The frugal children that were just sent attempts, and may need more frequent heartbeats. */
  takeNewlyLeased(): readonly string[] {
    const children = [...this.#newlyLeased];
    this.#newlyLeased.clear();
    return children;
  }

  /** Handles a child's hello, in which `reports` lists all attempts that the child has. */
  helloReceived(child: string, reports: readonly TaskReport[]): void {
    const tasks = this.#context.state.part(TaskQueue);
    const known = new Set(reports.map(({ id }) => id));
    const orders = new TaskChanges().ordersFor(child);
    for (const [id, one] of tasks.leases.of(child).parts)
      if (!known.has(id)) orders.start.push(one);
    for (const { id, outcome } of reports) {
      const one = tasks.find(id);
      const isOver = !one || (one.part.end && !isAwaited(tasks, child, id));
      if (outcome === undefined && isOver) orders.stop.push(id);
    }
    this.#send(child, orders);
    // An overdue attempt that the child does not have is not sent again, because it is stale.
    const reason = `${child} was offline until the deadline, and has no result`;
    const lost = [...tasks.overdue.values()]
      .filter((one) => one.part.overdue === child && !known.has(attemptId(one)))
      .map((one) => ({ id: attemptId(one), outcome: 'missed' as const, reason }));
    this.reported(child, [...reports, ...lost]);
  }

  reported(child: string, reports: readonly TaskReport[]): void {
    const orders = new TaskChanges().ordersFor(child);
    const tasks = this.#context.state.part(TaskQueue);
    const isNode = this.#context.state.children.get(child)?.record.kind === 'node';
    for (const { node, places, revision, ...own } of reports) {
      const run = isNode ? undefined : tasks.find(own.id)?.run;
      // Each of many parts could otherwise add thousands of invented nodes to the state.
      const hasPlaces = run && typeof tasks.workOf(run).rules.parallel !== 'number';
      const report = isNode
        ? own
        : limitReport({ ...own, node, places: hasPlaces ? places : undefined, revision });
      if (countsReport(tasks, child, report)) {
        if (filesOf(report).length > 0)
          this.#context.emitForFeature({ type: 'fetchOutputs', child, report });
        else this.#keep(child, report);
      } else acknowledge(tasks, child, report, orders);
    }
    this.#send(child, orders);
    if (this.results.size > 0) this.#context.emit({ type: 'reportToLeader' });
  }

  /** Called when the report's output files have been stored, or storing them has failed. */
  outputsFetched(child: string, report: TaskReport): void {
    if (countsReport(this.#context.state.part(TaskQueue), child, report)) {
      this.#keep(child, report);
      this.#context.emit({ type: 'reportToLeader' });
      return;
    }
    // Another attempt has finished the part in the meantime, so just tell the child that this
    // result is recorded.
    const orders = new TaskChanges().ordersFor(child);
    acknowledge(this.#context.state.part(TaskQueue), child, report, orders);
    this.#send(child, orders);
  }

  /** Revisions can arrive out of order, because their output files are fetched first. */
  #keep(child: string, report: TaskReport): void {
    const kept = this.results.get(report.id)?.report;
    if (!kept || (kept.revision ?? Infinity) <= (report.revision ?? Infinity))
      this.results.set(report.id, { child, report });
  }

  /**
   * With on-demand leadership, the results for another replica to record. The rest follow in the
   * next report.
   */
  get resultsForPeers(): NonNullable<PeerReport['tasks']> {
    return [...this.results.values()].slice(0, PEER_RESULTS);
  }

  /** With on-demand leadership, accepts the results reported by another replica's children. */
  peerReported(results: NonNullable<PeerReport['tasks']>): void {
    for (const result of results)
      if (countsReport(this.#context.state.part(TaskQueue), result.child, result.report))
        this.#keep(result.child, result.report);
  }

  /** Called with the task changes of a log entry. */
  changed({ orders, revised, runs }: TaskChanges): void {
    for (const id of revised) {
      const kept = this.results.get(id);
      if (kept && !countsReport(this.#context.state.part(TaskQueue), kept.child, kept.report))
        this.results.delete(id);
    }
    for (const name of runs) {
      this.forParent.runChanged(name);
      this.#context.emit({ type: 'changed', kind: 'run', name });
    }
    for (const [child, own] of orders) {
      for (const id of own.recorded) this.results.delete(id);
      this.#send(child, own);
    }
    if (orders.size > 0 && this.results.size > 0) this.#context.emit({ type: 'reportToLeader' });
  }

  #send(child: string, orders: OrdersForChild): void {
    const context = this.#context;
    const link = context.observations.children.get(child);
    if (!link?.session || link.via !== null) return;
    if (orders.start.length > 0 && link.sentHeartbeatMs > HEARTBEAT_MS)
      this.#newlyLeased.add(child);
    const message = withoutChanges(context.state, link, link.session);
    const isCluster = context.state.children.get(child)?.record.kind === 'cluster';
    for (const tasks of this.#messagesOf(orders, isCluster)) {
      const works = tasks.works.map((work) =>
        isCluster ? { ...work, program: specForChild(work.program, child) } : this.#forNode(work),
      );
      context.emit({
        type: 'sendToChild',
        child,
        message: { ...message, tasks: { ...tasks, works } },
      });
      context.diskQuotas.sendFor(child, tasks.start, scopeOfAttempt);
    }
  }

  /**
   * Fills in this cluster's template values in the program before it goes to a node, as is done for
   * services.
   */
  #forNode<T extends TaskWork>(work: T): T {
    const program = specForChild(work.program, '');
    return { ...work, program: withClusterValues(program, this.#context.placeValues) };
  }

  *#messagesOf(
    { recorded, start, stop }: OrdersForChild,
    isCluster: boolean,
  ): Iterable<TaskOrders> {
    let rest: readonly PartOfRun[] = start;
    let others = { recorded, stop };
    while (rest.length > 0 || others.recorded.length > 0 || others.stop.length > 0) {
      const { count, works } = this.#firstWorks(rest);
      const first = rest.slice(0, count);
      yield {
        works,
        start: first.map((one) => ({
          id: attemptId(one),
          name: one.run.name,
          work: one.run.work,
          env: one.run.env,
          series: one.run.series,
          trace: isCluster ? traceOfLease(this.#context.state, one) : undefined,
        })),
        ...others,
      };
      rest = rest.slice(count);
      others = { recorded: [], stop: [] };
    }
  }

  /** Returns how many of the parts fit into one message, and the work records that they need. */
  #firstWorks(start: readonly PartOfRun[]): { count: number; works: WorkRecord[] } {
    const works = new Set<WorkRecord>();
    let count = 0;
    let length = 0;
    for (const { run } of start.slice(0, taskLimits.taskLeases)) {
      const work = this.#context.state.part(TaskQueue).workOf(run);
      if (run.env) length += JSON.stringify(run.env).length;
      if (run.trace) length += JSON.stringify(run.trace).length;
      if (!works.has(work)) length += lengthOf(work);
      if (length > limits.desiredBatchLength && count > 0) break;
      works.add(work);
      count += 1;
    }
    return { count, works: [...works] };
  }
}

const lengths = new WeakMap<WorkRecord, number>();

/** Cached, because a work with the secrets of many sites is large, and is sent to each of them. */
function lengthOf(work: WorkRecord): number {
  const length = lengths.get(work) ?? JSON.stringify(work).length;
  lengths.set(work, length);
  return length;
}
