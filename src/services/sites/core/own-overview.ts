/** Builds the overview that a cluster reports about itself. Only what has changed is looked at. */

import { scopeOfName } from '../../../core/access/scopes.ts';
import { minBy } from '../../../core/base/collections/min-by.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { findFault, problemsIn, ruleOf } from '../../../core/model/conditions.ts';
import { reportedReason } from '../../../core/model/messages/messages.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import {
  EMPTY_OVERVIEW,
  type OverviewService,
  type SiteOverview,
} from '../../../core/model/sites/overview.ts';
import { withoutOfflineAges } from '../../../core/orchestrator/children/offline.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { childState, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { findHistory, subjectOf } from '../../../releases/core/history.ts';
import { oldestRunningRelease } from '../../../releases/core/running.ts';
import { describeHold, describeWaitingFix } from '../../maintenance/core/hold-reports.ts';
import { serviceView } from '../../reconcile/core/service-views.ts';
import { describeRollback } from '../../rollouts/core/describe-rollback.ts';
import { ownRollbackOf, parentVersionOf } from '../../rollouts/core/site-versions.ts';
import { listEndedSites } from './ended-sites.ts';
import { healthOfService, isNodeDown, isServiceReady } from './site-health.ts';

type OverviewNode = SiteOverview['nodes'][number];

export class OwnOverview {
  readonly #nodes = new Map<string, OverviewNode>();
  /** By service key. */
  readonly #services = new Map<string, OverviewService>();
  readonly #touchedChildren: Set<string>;
  readonly #touchedServices: Set<string>;
  #hasNewEntries = true;
  #overview = EMPTY_OVERVIEW;

  constructor({ feed, state }: Pick<OrchestratorContext, 'feed' | 'state'>) {
    this.#touchedChildren = new Set(state.children.keys());
    this.#touchedServices = new Set(state.services.keys());
    const touch = (key: string) => this.#touchedServices.add(key);
    feed.subscribe({
      serviceChanged: touch,
      refusalsChanged: touch,
      serviceRemoved: touch,
      childChanged: (name) => this.#touchedChildren.add(name),
      observationsReset: () => {
        for (const name of [...this.#nodes.keys(), ...state.children.keys()])
          this.#touchedChildren.add(name);
        for (const key of [...this.#services.keys(), ...state.services.keys()]) touch(key);
        this.#hasNewEntries = true;
      },
    });
  }

  entryApplied(): void {
    this.#hasNewEntries = true;
  }

  /** Returns the same object until something in the overview changes. */
  refresh(context: ViewContext): SiteOverview {
    const hasNewNodes = this.#refreshNodes(context);
    const hasNewServices = this.#refreshServices(context);
    const before = this.#overview;
    const failedTasks = this.#hasNewEntries ? failedTasksOf(context) : before.failedTasks;
    const alerts = this.#hasNewEntries ? alertsOf(context) : before.alerts;
    const endedSites = this.#hasNewEntries ? listEndedSites(context.state) : before.endedSites;
    const pair = this.#hasNewEntries ? pairOf(context) : before.pair;
    this.#hasNewEntries = false;
    const isSame = isEqual(
      [failedTasks, alerts, endedSites, pair],
      [before.failedTasks, before.alerts, before.endedSites, before.pair],
    );
    if (!hasNewNodes && !hasNewServices && isSame) return before;
    const nodes = [...this.#nodes.values()];
    // A region only passes its parent's services on, and its sites report them.
    const services = [...this.#services.values()].filter(
      ({ level }) => nodes.length > 0 || level === 0,
    );
    const fresh = {
      counts: {
        nodes: nodes.length,
        onlineNodes: nodes.filter(({ state }) => state !== 'offline').length,
        services: services.length,
        readyServices: services.filter(isServiceReady).length,
      },
      nodes: listWorst(nodes, ({ state }) => (isNodeDown(state) ? 0 : 1)),
      services: listWorst(services, (service) => WORST_FIRST.indexOf(healthOfService(service))),
      failedTasks,
      ...(alerts && { alerts }),
      ...(endedSites && { endedSites }),
      ...(pair && { pair }),
    };
    if (!isEqual(fresh, before)) this.#overview = fresh;
    return this.#overview;
  }

  #refreshNodes(context: ViewContext): boolean {
    let hasChanged = false;
    for (const name of this.#touchedChildren) {
      const node = overviewOfNode(name, context);
      if (isEqual(node, this.#nodes.get(name))) continue;
      hasChanged = true;
      if (node === undefined) this.#nodes.delete(name);
      else this.#nodes.set(name, node);
      for (const { service } of context.state.instancesOn(name)) this.#touchedServices.add(service);
    }
    this.#touchedChildren.clear();
    return hasChanged;
  }

  #refreshServices(context: ViewContext): boolean {
    let hasChanged = false;
    for (const key of this.#touchedServices) {
      const service = context.state.services.get(key);
      const overview = service && overviewOfService(service, context);
      // The site keeps a removed member of an application only for a rollback.
      const fresh = overview?.state === 'TERMINATED' ? undefined : overview;
      if (isEqual(fresh, this.#services.get(key))) continue;
      hasChanged = true;
      if (fresh) this.#services.set(key, fresh);
      else this.#services.delete(key);
    }
    this.#touchedServices.clear();
    return hasChanged;
  }
}

const WORST_FIRST: readonly string[] = ['failed', 'degraded', 'updating', 'healthy'];

/** Sorts the items by name. If there are too many, the ones with the lowest rank are kept. */
function listWorst<Item extends { readonly name: string }>(
  items: Item[],
  rankOf: (item: Item) => number,
): Item[] {
  const byName = (a: Item, b: Item) => Number(a.name > b.name) - Number(a.name < b.name);
  if (items.length > siteLimits.listedItems)
    items.sort((a, b) => rankOf(a) - rankOf(b) || byName(a, b));
  return items.slice(0, siteLimits.listedItems).sort(byName);
}

/** Returns undefined unless the child is a node that runs this cluster's work. */
export function overviewOfNode(name: string, context: ViewContext): OverviewNode | undefined {
  const record = context.state.children.get(name)?.record;
  if (record?.kind !== 'node' || record.isFree) return undefined;
  const state = childState(name, context);
  const summary = context.observations.children.get(name)?.summary;
  if (!['ready', 'cordoned', 'draining'].includes(state)) return { name, state: 'offline' };
  const [worst] = problemsIn(summary);
  if (!worst) return { name, state };
  const isFaulty = state === 'ready' && findFault(summary) !== undefined;
  return { name, state: isFaulty ? 'faulty' : state, condition: ruleOf(worst).label };
}

function overviewOfService(service: ServiceRecord, context: ViewContext): OverviewService {
  const { phase, reason, running, wanted } = serviceView(service, context);
  const rollback =
    phase === 'RUNNING' || phase === 'COMPLETED'
      ? (ownRollbackOf(context.state, service) ?? service.parentOrders?.rolledBack)
      : undefined;
  const hold = describeHold(service, context);
  const status = describeWaitingFix(context.state, service, reason) ?? reason;
  return {
    name: service.service,
    level: scopeOfName(service.key).level,
    version: runningVersionOf(service, context),
    release: oldestRunningRelease(context.state.instancesOf(service.key), context),
    state: rollback ? 'DEGRADED' : phase,
    ready: running,
    wanted,
    reason: shortReason(rollback ? describeRollback(rollback) : withoutOfflineAges(status)),
    ...(hold && { hold: { ...hold, reason: shortReason(hold.reason) } }),
    ...findReplacedFailure(service, context),
  };
}

/** The parent takes no verdict on a release that it has stopped assigning. */
function findReplacedFailure(service: ServiceRecord, { state }: ViewContext) {
  const { assigned, entries = [] } = findHistory(state, subjectOf(service)) ?? {};
  const { reason = '', version = 0 } = entries.findLast((one) => one.outcome === 'failed') ?? {};
  const isReplaced = version > 0 && version < (assigned?.version ?? 0);
  return isReplaced && { failure: { release: version, reason: shortReason(reason) } };
}

/**
 * The oldest version that still serves or, if no instance is ready, the oldest that a node is
 * trying to run. For a service of the parent, it is the parent's number.
 */
function runningVersionOf(service: ServiceRecord, { observations, state }: ViewContext) {
  const placed = state
    .instancesOf(service.key)
    .filter(({ child, isStaging, leaving }) => child !== null && !isStaging && leaving === null);
  const ready = placed.filter((instance) => observations.isReady(instance));
  const oldest = minBy(ready.length > 0 ? ready : placed, ({ generation }) => generation);
  if (!oldest) return null;
  const { generation } = oldest;
  return service.owner === 'user' ? generation : parentVersionOf(service, generation);
}

function failedTasksOf({ state }: ViewContext): SiteOverview['failedTasks'] {
  return state.queries
    .flatMap((feature) => feature.failedTasks?.(state) ?? [])
    .sort((a, b) => b.atMs - a.atMs)
    .slice(0, siteLimits.listedTasks)
    .map((task) => ({ ...task, reason: shortReason(task.reason) }));
}

function alertsOf({ state }: ViewContext): SiteOverview['alerts'] {
  const alerts = state.queries
    .flatMap((feature) => feature.ownAlerts?.(state) ?? [])
    .slice(0, siteLimits.listedAlerts)
    .map((alert) => ({ ...alert, reason: shortReason(alert.reason) }));
  return alerts.length > 0 ? alerts : undefined;
}

function pairOf({ state }: ViewContext): SiteOverview['pair'] {
  return state.queries.flatMap((feature) => feature.pair?.(state) ?? [])[0];
}

export function shortReason(reason: string): string {
  const line = reportedReason(reason);
  const { reasonLength } = siteLimits;
  return line.length <= reasonLength ? line : `${line.slice(0, reasonLength - 4)} ...`;
}
