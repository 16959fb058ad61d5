/**
 * Decides on which nodes and clusters place-bound tasks run, and finds the parts that cannot run
 * here at all.
 */

import {
  hasUnknownNodes,
  includeUnavailable,
  UNKNOWN_NODES,
} from '../../../../core/capacity/summaries.ts';
import { describeLack } from '../../../../core/model/conditions.ts';
import type { Labels } from '../../../../core/model/labels.ts';
import { describePending, keyOfClaim } from '../../../../core/model/messages/label-claims.ts';
import { reportedReason } from '../../../../core/model/messages/messages.ts';
import { UNCLEAR } from '../../../../core/model/messages/summary.ts';
import { matches } from '../../../../core/model/selector.ts';
import {
  confirmedLabelsOf,
  pendingLabelsOf,
} from '../../../../core/orchestrator/children/confirmed-labels.ts';
import { dedicationOf } from '../../../../core/orchestrator/children/dedication.ts';
import { isSilent, lostAfterMs } from '../../../../core/orchestrator/children/failure-detection.ts';
import { summaryOf } from '../../../../core/orchestrator/children/node-labels.ts';
import type { OrchestratorContext } from '../../../../core/orchestrator/context.ts';
import type { ViewContext } from '../../../../core/orchestrator/views/views.ts';
import { admits } from '../../../../core/placement/dedication.ts';
import { quotaOf } from '../../../../core/quotas/namespace-use.ts';
import { taskLimits } from '../limits.ts';
import {
  findLackingGuard,
  hasVolumesFor,
  meetsDemand,
  reachesUsesOf,
  type TaskChild,
} from '../plan-leases.ts';
import { attemptId, OWN_NODES, type PartOfRun, type RunPlaces, type TaskRun } from '../records.ts';
import type { PartView, RunView } from '../run-view.ts';
import { runView } from '../run-views.ts';
import type { TaskStep } from '../steps.ts';
import { TaskQueue } from '../task-queue.ts';
import { explainQuotaWait, quotaNamespaceOf } from '../task-quotas.ts';
import { hasVolumeAt } from '../task-volumes.ts';
import { demandOf, type TaskDemand, type WaitingPart } from '../waiting-parts.ts';
import type { ComparisonBudget } from './comparison-budget.ts';
import { explainUnreachable, PortlessServices } from './portless-services.ts';
import { quotaLookup } from './quota-lookup.ts';

/**
 * A part that a cluster cannot start within this time is handed back to the parent, because it may
 * start sooner elsewhere.
 */
const RETURN_AFTER_MS = 10_000;

export interface KnownChild extends TaskChild {
  readonly isConnected: boolean;
  /** Whether the child has been silent for so long that other children may take over its parts. */
  readonly isLost: boolean;
}

/** All children that may be given work, including the offline ones. */
export function taskChildren(
  { nowMs, observations, state }: Pick<ViewContext, 'nowMs' | 'observations' | 'state'>,
  aheadOf: (child: string) => number,
): KnownChild[] {
  const children: KnownChild[] = [];
  const portless = new PortlessServices(state);
  for (const [name, member] of state.children) {
    const { isFree, kind } = member.record;
    if (isFree) continue;
    const link = observations.children.get(name);
    const summary = link && summaryOf(member, link);
    children.push({
      name,
      kind,
      summary: summary ?? UNKNOWN_NODES,
      protocol: link?.protocol ?? 0,
      ahead: aheadOf(name),
      cluster: kind === 'cluster' ? name : state.name,
      dedication: dedicationOf(state, name),
      confirmedLabels: confirmedLabelsOf(member, link),
      hasVolume: (volume) => hasVolumeAt(state, name, volume),
      reaches: (uses) => portless.areReachableAt(name, uses),
      isCordoned: member.cordoned || member.draining,
      isConnected: !!link && !!summary && link.session !== null && !isSilent(link, nowMs),
      isLost:
        !!link &&
        !observations.isRestarting(name, nowMs) &&
        nowMs - link.lastHeardMs > lostAfterMs('cluster', link),
    });
  }
  return children;
}

/**
 * Whether a task belongs at the child, judged by lasting facts only. Returns `unknown` if some of
 * the child's nodes have not connected since their orchestrator started.
 */
export function belongsAt(child: TaskChild, demand: TaskDemand): 'yes' | 'no' | 'unknown' {
  const { cluster, kind, name, summary } = child;
  if (!hasVolumesFor(child, demand) || !reachesUsesOf(child, demand)) return 'no';
  if (meetsDemand({ ...child, summary: includeUnavailable(summary) }, demand)) return 'yes';
  if (!hasUnknownNodes(summary) || !admits(child.dedication, demand.namespace)) return 'no';
  const names: Labels = kind === 'node' ? { cluster, node: name } : { cluster };
  const byName = demand.select.filter(({ key }) => Object.hasOwn(names, key));
  return matches(byName, names) ? 'unknown' : 'no';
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
  const waiting = run.parts.find(({ child, end, wait }) => child === undefined && !end && !wait);
  if (!waiting) return null;
  const { rules } = context.state.part(TaskQueue).workOf(run);
  const demand = demandOf(run, context.state.part(TaskQueue).workOf(run), waiting);
  const one = { run, part: waiting, index: run.parts.indexOf(waiting) };
  const children = taskChildren(context, () => 0);
  if (children.some((child) => isCandidate(child, demand)))
    return explainQuotaWait(quotaLookup(context.state), one, demand.charge);
  const barred = children.find((child) => isCandidate({ ...child, dedication: undefined }, demand));
  if (barred) return `${barred.name} is dedicated to namespace ${barred.dedication?.namespace}`;
  const claimant = children.find((one) => isCandidate(one, { ...demand, isConfidential: false }));
  const member = claimant && context.state.children.get(claimant.name);
  if (member) {
    const keys = new Set(demand.select.map(({ key }) => key));
    const all = pendingLabelsOf(member, context.observations.children.get(claimant.name));
    const pending = all.filter((claim) => claim === UNCLEAR || keys.has(keyOfClaim(claim)));
    return `${claimant.name} ${describePending(pending.slice(0, 3), claimant)}`;
  }
  for (const child of children.filter((one) =>
    isCandidate(one, { ...demand, guards: undefined }),
  )) {
    const lack = child.summary.groups.map((group) => findLackingGuard(group, demand)).find(Boolean);
    if (lack) return `${child.name} ${describeLack(lack)}`;
  }
  const needs = [...(rules.select ? [rules.select] : []), ...describeNeeds(context, demand)];
  const hasBuiltin = children.some((child) =>
    isCandidate(child, { ...demand, enginePurpose: undefined }),
  );
  const runtime = hasBuiltin
    ? `Docker or Podman for ${demand.enginePurpose}`
    : `the runtime ${demand.runtime}`;
  return `no connected node has ${[...needs, runtime].join(' and ')}`;
}

function describeNeeds(
  { state }: Pick<ViewContext, 'state'>,
  { need, uses, volumes = [] }: TaskDemand,
): string[] {
  const services = uses ? new PortlessServices(state).usedBy(uses) : [];
  return [
    ...Object.entries(need.devices ?? {}).map(([kind, count]) => `${count} device ${kind}`),
    ...volumes.map((volume) => `the volume ${volume}`),
    ...services.map(({ name }) => `the service ${name}`),
  ];
}

/** The nodes and clusters for which a run gets a part, whether they are connected or not. */
export function placesOfRun(
  { state }: OrchestratorContext,
  run: TaskRun,
  children: readonly TaskChild[],
): RunPlaces {
  const work = state.part(TaskQueue).workOf(run);
  const wanted = demandOf(run, work, {});
  // If no child reaches the used services, the run still gets parts, which fail with that cause.
  const isReachable = children.some((child) => reachesUsesOf(child, wanted));
  const demand = isReachable ? wanted : { ...wanted, uses: undefined };
  const able = children.filter((child) => belongsAt(child, demand) !== 'no');
  const unsure = able.filter((child) => belongsAt(child, demand) === 'unknown');
  const namesOf = (kind: TaskChild['kind'], among = able) =>
    among.flatMap((child) => (child.kind === kind ? child.name : [])).sort();
  const [nodes, clusters] = [namesOf('node'), namesOf('cluster')];
  if (work.rules.parallel === 'per-site') {
    const own = nodes.length > 0 ? [OWN_NODES] : [];
    const unsureOwn = namesOf('node', unsure).length === nodes.length ? own : [];
    return {
      places: [...own, ...clusters],
      tentative: [...unsureOwn, ...namesOf('cluster', unsure)],
    };
  }
  const places = [...nodes, ...clusters].slice(0, taskLimits.taskParts);
  const tentative = unsure.map(({ name }) => name);
  if (!quotaOf(state, quotaNamespaceOf(run) ?? '')) return { places, clusters, tentative };
  const sizes = able
    .filter(({ kind }) => kind === 'cluster')
    .map(({ name, summary }) => [
      name,
      Math.max(1, Math.min(summary.nodes, work.rules.rolling ?? Infinity)),
    ]);
  return { places, clusters, tentative, nodes: Object.fromEntries(sizes) };
}

/**
 * Parts that no child can run, and parts that the parent should lease to another of its children.
 */
export function partsToGiveUp(
  context: OrchestratorContext,
  children: readonly KnownChild[],
  budget: ComparisonBudget,
): TaskStep[] {
  if (!context.areChildrenKnown) return [];
  const steps: TaskStep[] = [];
  const names = new Set(children.map(({ name }) => name));
  for (const heap of context.state.part(TaskQueue).waiting.heaps()) {
    const first = heap.peek();
    if (!first || !budget.admits(first.demand)) continue;
    const explain = findRefusal(context, first, names, (test) =>
      budget.some(first.demand, children, test),
    );
    let checked = 0;
    for (const one of heap.inOrder()) {
      const cause: GiveUpCause | null = explain
        ? { outcome: 'refused', reason: explain(one) }
        : causeToReturn(context, one);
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

type GiveUpCause = Pick<Extract<TaskStep, { do: 'giveUp' }>, 'outcome' | 'reason'>;

/** If no child can run the parts with this demand, returns a function that gives their reasons. */
function findRefusal(
  context: OrchestratorContext,
  { demand, run }: WaitingPart,
  names: ReadonlySet<string>,
  someChild: (test: (child: KnownChild) => boolean) => boolean,
): ((one: PartOfRun) => string) | null {
  const { place, refusedBy, uses, volumes } = demand;
  if (place && !names.has(place)) return () => `${place} was removed`;
  if (refusedBy && !someChild((child) => isCandidate(child, demand)))
    return ({ part }) => joinRefusals(part.refusals ?? {});
  if (volumes && !someChild((child) => hasVolumesFor(child, demand)))
    return () => reportedReason(`no node has the volume ${volumes.join(' together with ')}`);
  const portless = uses ? new PortlessServices(context.state).usedBy(uses) : [];
  const reaches = (child: KnownChild) => isPlace(child, place) && reachesUsesOf(child, demand);
  if (portless.length > 0 && !someChild(reaches))
    return () => reportedReason(explainUnreachable(portless));
  if (!run.isOfParent || someChild((child) => belongsAt(child, demand) !== 'no')) return null;
  const needs = [...describeNeeds(context, demand), 'the labels and the runtime'].join(', ');
  return () => reportedReason(`no node has ${needs} that it needs`);
}

function causeToReturn(context: OrchestratorContext, one: PartOfRun): GiveUpCause | null {
  const { run } = one;
  return mayReturn(context, one) && context.clock.ageOf(run.createdAtMs) > RETURN_AFTER_MS
    ? { outcome: 'returned', reason: 'no capacity' }
    : null;
}

/**
 * Whether a part can be handed back to the parent. It cannot if it is bound to a place in this
 * cluster, or has already started here.
 */
export function mayReturn({ isParentConnected }: OrchestratorContext, { part, run }: PartOfRun) {
  return !!run.isOfParent && part.attempt === 0 && part.place === undefined && isParentConnected;
}

/**
 * Whether the child could run the part, now or once it is back. A part that other children have
 * refused does not wait for a lost child, which would probably refuse it too.
 */
export function isCandidate(child: KnownChild, demand: TaskDemand): boolean {
  const { place, refusedBy } = demand;
  if (refusedBy?.includes(child.name)) return false;
  if (!isPlace(child, place)) return false;
  if (place) return true;
  return refusedBy
    ? !child.isLost && meetsDemand(child, demand)
    : belongsAt(child, demand) !== 'no';
}

function isPlace({ kind, name }: TaskChild, place: string | undefined): boolean {
  return place === undefined || (place === OWN_NODES ? kind === 'node' : name === place);
}

/** Groups the children that refused for the same reason. */
export function joinRefusals(refusals: Readonly<Record<string, string>>): string {
  const children = new Map<string, string[]>();
  for (const [child, why] of Object.entries(refusals))
    children.set(why, [...(children.get(why) ?? []), child].sort());
  return reportedReason(
    [...children]
      .map(([why, names]) => [why, `${names.join(', ')}: `] as const)
      // The only node of a site often has the site's name.
      .map(([why, prefix]) => (why.startsWith(prefix) ? why : prefix + why))
      .join('; '),
  );
}
