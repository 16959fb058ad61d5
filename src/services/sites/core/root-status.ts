/** The status of the Site with the root's name, which stands for the root's own nodes. */

import { scopeOfName } from '../../../core/access/scopes.ts';
import { awaitsData } from '../../../core/model/sites/data-wait.ts';
import { siteLimits } from '../../../core/model/sites/limits.ts';
import type { OverviewService, SiteStatus } from '../../../core/model/sites/overview.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { oldestRunningRelease } from '../../../releases/core/running.ts';
import { describeHold } from '../../maintenance/core/hold-reports.ts';
import { ownInstancesOf } from '../../maintenance/core/switches.ts';
import { assessHealth, describeProblems } from '../../reconcile/core/service-health.ts';
import { ownFailureOf } from '../../waves/core/own-release.ts';
import { overviewOfNode } from './own-overview.ts';
import { isServiceReady } from './site-health.ts';

/** Null if the root has no nodes of its own. */
export function rootStatusOf(context: ViewContext): SiteStatus | null {
  const { nowMs, observations, state } = context;
  const nodes = [...state.children.keys()].flatMap((name) => overviewOfNode(name, context) ?? []);
  if (!nodes[0]) return null;
  const services = [...state.services.values()].flatMap((one) => overviewOfOwn(one, context));
  const counts = {
    nodes: nodes.length,
    onlineNodes: nodes.filter((one) => one.state !== 'offline').length,
    services: services.length,
    readyServices: services.filter(isServiceReady).length,
  };
  const { listedItems } = siteLimits;
  const listed = { nodes: nodes.slice(0, listedItems), services: services.slice(0, listedItems) };
  const { software = '' } = observations.children.get(nodes[0].name) ?? {};
  return {
    contact: 'online',
    lastContactMs: nowMs,
    software,
    overview: { counts, ...listed, failedTasks: [] },
  };
}

/** The phase of the service itself would describe all sites. */
function overviewOfOwn(service: ServiceRecord, context: ViewContext): OverviewService[] {
  const { state } = context;
  const own = ownInstancesOf(state, service);
  if (own.length === 0) return [];
  const { problems, serving } = assessHealth(
    own.filter(({ isStaging }) => !isStaging),
    context,
  );
  const hold = describeHold(service, context);
  const trouble = problems.some(({ kind }) => kind !== 'starting')
    ? describeProblems(problems, context, false)
    : (ownFailureOf(state, service) ??
      own.map((one) => stateOf(one, context).reason).find(awaitsData));
  const wanted = own.filter(({ id }) => state.successorOf(id) === null).length;
  return [
    {
      name: service.service,
      level: scopeOfName(service.key).level + 1,
      version: null,
      release: oldestRunningRelease(own, context),
      state: trouble
        ? serving > 0
          ? 'DEGRADED'
          : 'FAILED'
        : hold || serving < wanted
          ? 'UPDATING'
          : 'RUNNING',
      ready: serving,
      wanted,
      reason: trouble ?? hold?.reason ?? '',
      ...(hold && { hold }),
    },
  ];
}
