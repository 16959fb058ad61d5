/** The scaling groups of a service, as the API shows them and as a cluster reports them. */
import { limits } from '../../../core/base/limits/limits.ts';
import type { GroupReport, ScalingGroupView } from '../../../core/model/autoscale.ts';
import type { AssignmentRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { activeAssignments, wantedSpec } from '../../reconcile/core/assignments.ts';
import { Autoscaler } from './autoscaler.ts';
import { findGroup } from './scaling-groups.ts';

/** Undefined if the service is not autoscaled. */
export function scalingView(
  service: ServiceRecord,
  context: ViewContext,
): ScalingGroupView[] | undefined {
  if (!wantedSpec(service).autoscale) return undefined;
  const assignments = service.assignments ? activeAssignments(service) : [undefined];
  return mostNotable(assignments.flatMap((one) => listGroups(service, one, context)));
}

/** The part of a cluster's report about the groups that run the assignment. */
export function reportScaling(
  service: ServiceRecord,
  assignment: AssignmentRecord,
  context: ViewContext,
): { readonly scaling?: GroupReport[] } {
  if (!wantedSpec(service, assignment).autoscale) return {};
  const groups = mostNotable(listGroups(service, assignment, context));
  return { scaling: groups.map(({ load, ...report }) => report) };
}

function listGroups(
  service: ServiceRecord,
  assignment: AssignmentRecord | undefined,
  { local, observations, state }: ViewContext,
): ScalingGroupView[] {
  const instances = assignment
    ? state.instancesOfAssignment(assignment.id)
    : state.instancesOf(service.key);
  const below = instances.flatMap((instance) => {
    const { child, leaving } = instance;
    if (leaving !== null || state.children.get(child ?? '')?.record.kind !== 'cluster') return [];
    return (observations.reportOf(instance)?.scaling ?? []).map((group) => ({
      ...group,
      site: [child, group.site].filter(Boolean).join('/').slice(0, limits.nodePathLength),
      ...(!observations.hasSession(child ?? '') && { isOffline: true as const }),
    }));
  });
  const own = findGroup(state, service, assignment);
  if (!own) return below;
  const { recommendation, state: now = 'unmeasured' } = local(Autoscaler).latestOf(own) ?? {};
  const { count, lastChange } = own;
  return [{ site: '', count, state: now, lastChange, load: recommendation?.load }, ...below];
}

function mostNotable(groups: ScalingGroupView[]): ScalingGroupView[] {
  const rankOf = ({ site, state }: GroupReport) => (site === '' ? 0 : state === 'steady' ? 2 : 1);
  return groups
    .sort((a, b) => rankOf(a) - rankOf(b) || (a.site < b.site ? -1 : 1))
    .slice(0, limits.scalingGroups);
}
