/**
 * Decides on which nodes and clusters place-bound tasks run, and finds the parts that cannot run
 * here at all.
 */

import { includeUnavailable } from '../../../../core/capacity/summaries.ts';
import { reportedReason } from '../../../../core/model/messages/messages.ts';
import {
  type Heard,
  isSilent,
  lostAfterMs,
} from '../../../../core/orchestrator/children/failure-detection.ts';
import { summaryOf } from '../../../../core/orchestrator/children/node-labels.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import type { ViewContext } from '../../../../core/orchestrator/views/views.ts';
import { quotaOf } from '../../../../core/quotas/namespace-use.ts';
import { taskLimits } from '../limits.ts';
import { meetsDemand, type TaskChild } from '../plan-leases.ts';
import { attemptId, OWN_NODES, type RunPlaces, type TaskRun } from '../records.ts';
import type { PartView, RunView } from '../run-view.ts';
import { runView } from '../run-views.ts';
import type { TaskStep } from '../steps.ts';
import { TaskQueue } from '../task-queue.ts';
import { explainQuotaWait, quotaNamespaceOf } from '../task-quotas.ts';
import { demandOf, type TaskDemand, type WaitingPart } from '../waiting-parts.ts';
import { quotaLookup } from './quota-lookup.ts';

/**
 * A part that a cluster cannot start within this time is handed back to the parent, because it may
 * start sooner elsewhere.
 */
const RETURN_AFTER_MS = 10_000;

/** How long a part waits for the offline or cordoned nodes of its site before it fails. */
const WAIT_FOR_NODES_MS = 60_000;

export interface KnownChild extends TaskChild {
  readonly isConnected: boolean;
}

/** The children that may be given work and were recently connected. */
export function taskChildren(
  { nowMs, observations, state }: Pick<ViewContext, 'nowMs' | 'observations' | 'state'>,
  aheadOf: (child: string) => number,
): KnownChild[] {
  const children: KnownChild[] = [];
  for (const [name, link] of observations.children) {
    const { protocol, session } = link;
    const member = state.children.get(name);
    if (!member || member.record.isFree || isGone(link, nowMs)) continue;
    const summary = summaryOf(member, link);
    if (summary === null) continue;
    const { kind } = member.record;
    children.push({
      name,
      kind,
      summary,
      protocol,
      ahead: aheadOf(name),
      cluster: kind === 'cluster' ? name : state.name,
      isCordoned: member.cordoned || member.draining,
      isConnected: session !== null && !isSilent(link, nowMs),
    });
  }
  return children;
}

/**
 * Returns the view of a run, adding to its queued parts the reason why no child can run them now.
 */
export function waitingRunView(context: ViewContext, run: TaskRun): RunView {
  const view = runView(run);
  const reason = view.state === 'QUEUED' ? reasonToWait(context, run) : null;
  if (reason === null) return view;
  const explain = (part: PartView): PartView =>
    part.state === 'QUEUED' && part.reason === '' ? { ...part, reason } : part;
  return { ...view, parts: view.parts.map(explain) };
}

function reasonToWait(context: ViewContext, run: TaskRun): string | null {
  const waiting = run.parts.find(({ child, end }) => child === undefined && end === undefined);
  if (!waiting) return null;
  const { rules } = context.state.part(TaskQueue).workOf(run);
  const demand = demandOf(context.state.part(TaskQueue).workOf(run), waiting);
  const one = { run, part: waiting, index: run.parts.indexOf(waiting) };
  if (taskChildren(context, () => 0).some((child) => mayAccept(child, demand)))
    return explainQuotaWait(quotaLookup(context.state), one, demand.need);
  const needs = [...(rules.select ? [rules.select] : []), ...devicesOf(demand)];
  return `no connected node has ${[...needs, `the runtime ${demand.runtime}`].join(' and ')}`;
}

function devicesOf({ need }: TaskDemand): string[] {
  return Object.entries(need.devices ?? {}).map(([kind, count]) => `${count} device ${kind}`);
}

/** The nodes and clusters for which a run gets a part. `children` includes unresponsive ones. */
export function placesOfRun(
  { state }: OrchestratorContext,
  run: TaskRun,
  children: readonly TaskChild[],
): RunPlaces {
  const work = state.part(TaskQueue).workOf(run);
  const demand = demandOf(work, {});
  const able = children.filter((child) =>
    meetsDemand({ ...child, summary: includeUnavailable(child.summary) }, demand),
  );
  const namesOf = (kind: TaskChild['kind']) =>
    able.flatMap((child) => (child.kind === kind ? child.name : [])).sort();
  const [nodes, clusters] = [namesOf('node'), namesOf('cluster')];
  if (work.rules.parallel === 'per-site')
    return { places: [...(nodes.length > 0 ? [OWN_NODES] : []), ...clusters] };
  const places = [...nodes, ...clusters].slice(0, taskLimits.taskParts);
  if (!quotaOf(state, quotaNamespaceOf(run) ?? '')) return { places, clusters };
  const sizes = able
    .filter(({ kind }) => kind === 'cluster')
    .map(({ name, summary }) => [
      name,
      Math.max(1, Math.min(summary.nodes, work.rules.rolling ?? Infinity)),
    ]);
  return { places, clusters, nodes: Object.fromEntries(sizes) };
}

/**
 * Parts that no child can run, and parts that the parent should lease to another of its children.
 */
export function partsToGiveUp(
  context: OrchestratorContext,
  children: readonly TaskChild[],
): TaskStep[] {
  const steps: TaskStep[] = [];
  const names = new Set(children.map(({ name }) => name));
  for (const heap of context.state.part(TaskQueue).waiting.heaps()) {
    let checked = 0;
    for (const one of heap.inOrder()) {
      const cause = causeToGiveUp(context, one, children, names);
      if (cause !== null) steps.push({ do: 'giveUp', attempt: attemptId(one), ...cause });
      // The remaining parts have the same demand, so stop here. A cluster has to keep checking,
      // because it hands back its parent's parts according to their age.
      else if (context.state.upstream === null) break;
      checked += 1;
      if (checked >= taskLimits.taskLeases) break;
    }
  }
  return steps.slice(0, taskLimits.taskLeases);
}

function causeToGiveUp(
  { isParentConnected, areChildrenKnown, nowMs, state }: OrchestratorContext,
  { demand, part, run }: WaitingPart,
  children: readonly TaskChild[],
  names: ReadonlySet<string>,
): Pick<Extract<TaskStep, { do: 'giveUp' }>, 'outcome' | 'reason'> | null {
  const { place } = demand;
  if (place && areChildrenKnown && !names.has(place)) {
    const what = state.children.has(place) ? 'has been offline for too long' : 'was removed';
    return { outcome: 'refused', reason: `${place} ${what}` };
  }
  if (!areChildrenKnown) return null;
  const site = place ? children.find(({ name }) => name === place) : undefined;
  const isOverdue = nowMs - run.createdAtMs > WAIT_FOR_NODES_MS;
  if (isOverdue && site?.summary.unavailable && !meetsDemand(site, demand))
    return { outcome: 'refused', reason: `the matching nodes of ${place} are offline or cordoned` };
  if (part.refusals && !children.some((child) => mayAccept(child, demand)))
    return { outcome: 'refused', reason: joinRefusals(part.refusals) };
  if (!run.isOfParent) return null;
  if (!children.some((child) => meetsDemand(child, demand))) {
    const needs = [...devicesOf(demand), 'the labels and the runtime'].join(', ');
    return { outcome: 'refused', reason: reportedReason(`no node has ${needs} that it needs`) };
  }
  // A part cannot be returned if it is bound to a place in this cluster, or has already started
  // here.
  const mayReturn = part.attempt === 0 && place === undefined && isParentConnected;
  return mayReturn && nowMs - run.createdAtMs > RETURN_AFTER_MS
    ? { outcome: 'returned', reason: 'no capacity' }
    : null;
}

function mayAccept(child: TaskChild, demand: TaskDemand): boolean {
  const { place, refusedBy = [] } = demand;
  if (refusedBy.includes(child.name)) return false;
  if (place) return child.name === place;
  return (place !== OWN_NODES || child.kind === 'node') && meetsDemand(child, demand);
}

/** Groups the children that refused for the same reason. */
export function joinRefusals(refusals: Readonly<Record<string, string>>): string {
  const children = new Map<string, string[]>();
  for (const [child, why] of Object.entries(refusals))
    children.set(why, [...(children.get(why) ?? []), child].sort());
  return reportedReason(
    [...children].map(([why, names]) => `${names.join(', ')}: ${why}`).join('; '),
  );
}

/** Whether the child has been silent for so long that a part bound to it should stop waiting. */
export function isGone(child: Heard, nowMs: number): boolean {
  return nowMs - child.lastHeardMs > lostAfterMs('cluster', child);
}
