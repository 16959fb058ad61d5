/** What the API shows of services and their versions. */

import { must } from '../../../core/base/assert.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { withRelativeNames } from '../../../core/kinds/references.ts';
import { awaitsData } from '../../../core/model/sites/data-wait.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { changedFields } from '../../../core/model/spec/spec-change.ts';
import { bootNamesOf } from '../../../core/model/spec/vm.ts';
import type { HistoryRow } from '../../../core/model/views/history-row.ts';
import type { ServiceView, VersionView } from '../../../core/model/views/views.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { explainWaitingCopies } from '../../../core/quotas/allowed-copies.ts';
import { explainFullNamespace } from '../../../core/quotas/instance-limit.ts';
import { subjectOf } from '../../../releases/core/history.ts';
import type { ListedRevision } from '../../../releases/core/history-rows.ts';
import { listHistory } from '../../../releases/core/history-rows.ts';
import { findRevisionOf, shownReleaseOf } from '../../../releases/core/numbers.ts';
import { suggestRollback } from '../../../releases/core/rollback-targets.ts';
import { isServiceMember } from '../../applications/core/member-requests.ts';
import { isRemoved } from '../../applications/core/members.ts';
import { readMembers } from '../../applications/core/records.ts';
import { scalingView } from '../../autoscaling/core/scaling-views.ts';
import { explainSilence } from '../../rollouts/core/silent-sites.ts';
import { explainStops } from '../../rollouts/core/stops.ts';
import { currentVersion, versionOf } from '../../rollouts/core/versions.ts';
import { explainPendingLabels } from '../../scheduling/core/confidential.ts';
import { explainRevertedSources } from '../../values/core/rollouts.ts';
import { explainSkippedSites } from '../../values/core/skipped-sites.ts';
import { explainAwaited, explainPins } from '../../waves/core/reasons.ts';
import { rolloutOf } from '../../waves/core/records.ts';
import { activeAssignments } from './assignments.ts';
import { explainDeletedInstances } from './deletion-reasons.ts';
import { canaryReason, phaseOf } from './service-phase.ts';

export function serviceView(service: ServiceRecord, context: ViewContext): ServiceView {
  const instances = context.state.instancesOf(service.key);
  const running = instances.filter(
    (one) => context.observations.isReady(one) && !isAbsent(context.state.specOf(one)),
  ).length;
  const spec = shownSpec(
    service,
    service.declared ?? must(service.specs.get(service.generation), 'spec'),
  );
  const wanted = isRemoved(service) ? 0 : wantedOf(service, spec, instances);
  const { halted, hasGivenUp, isHeld, phase, reason, skipped, stoppedSites } = phaseOf(
    service,
    instances,
    wanted,
    context,
  );
  const isCanaryReady = phase === 'UPDATING' && reason !== '' && reason === canaryReason(service);
  const awaits = isCanaryReady
    ? reason
    : explainAwaitedData(instances, context) ||
      explainAwaited(rolloutOf(context.state, service)) ||
      explainAwaitedLabels(service, instances, context);
  return {
    name: service.key,
    labels: service.labels,
    owner: service.owner,
    application: service.application,
    generation: shownReleaseOf(context.state, service),
    revisedAtMs: currentVersion(service)?.createdAtMs,
    phase,
    reason:
      explainFullNamespace(context.state, service) ||
      reason ||
      explainWaitingCopies(service, context) ||
      explainSkippedSites(context.state, service) ||
      explainRevertedSources(service) ||
      context.published.problemOf(service.key) ||
      explainDeletedInstances(instances, context) ||
      explainPins(rolloutOf(context.state, service)),
    wanted,
    running,
    createdAtMs: service.createdAtMs,
    updatedAtMs: service.updatedAtMs,
    spec:
      isForEachPlace(spec) || spec.autoscale
        ? spec
        : withShare(service, { ...spec, replicas: service.replicas }),
    failedUpdate: failedUpdateOf(context.state, service),
    isCanaryReady,
    ...(awaits && !halted && { awaits }),
    hasGivenUp,
    isDeleted: service.deleting || undefined,
    ...(spec.autoscale && { scaling: scalingView(service, context) }),
    ...(halted && { halted, rollbackTo: suggestRollback(context.state, service) }),
    ...(isHeld && { isHeld }),
    ...(skipped && { skipped }),
    ...(stoppedSites && { stoppedSites }),
    silence: explainSilence(context.state, service) || undefined,
    stop: explainStops(context, service) || undefined,
    ...(spec.publish.length > 0 && {
      openPorts: [...context.published.openPortsOfKey(service.key)],
    }),
  };
}

/** A service with a fixed count needs no further child while it has a place for each instance. */
function explainAwaitedLabels(
  service: ServiceRecord,
  instances: readonly InstanceRecord[],
  context: ViewContext,
): string {
  const spec = must(service.specs.get(service.generation), 'spec');
  const isWanting = isForEachPlace(spec) || instances.some((one) => !one.child && !one.leaving);
  return isWanting && !service.deleting ? explainPendingLabels(context, spec, service) : '';
}

/** The instance that waits may be a successor, whose predecessor keeps the service healthy. */
function explainAwaitedData(instances: readonly InstanceRecord[], context: ViewContext): string {
  const waiting = instances.flatMap((one) => {
    const isDeferred = one.child === null || context.observations.reportOf(one)?.isDeferred;
    const { reason = '' } = isDeferred && one.leaving === null ? stateOf(one, context) : {};
    return awaitsData(reason) ? { place: one.child ?? '', reason } : [];
  });
  const places = listNames([...new Set(waiting.flatMap(({ place }) => place || []))]);
  return waiting[0] ? `${places && `at ${places}: `}${waiting[0].reason}` : '';
}

/**
 * Returns the spec to show to users, without the secrets that a spec assigned by the parent
 * contains.
 */
function shownSpec(
  { service }: ServiceRecord,
  { application, isConfidential, namespace, sealed, sitePatches, siteTable, ...spec }: ServiceSpec,
): ServiceSpec {
  const named =
    spec.runtime === 'vm' && spec.blobs ? { ...spec, ...bootNamesOf(spec.blobs) } : spec;
  return withRelativeNames('Service', named, namespaceOf(service));
}

/** In a cluster, the `max` of a self-organising service is the cluster's share of it. */
function withShare(service: ServiceRecord, spec: ServiceSpec): ServiceSpec {
  if (service.owner === 'user' || !spec.selfOrganising) return spec;
  const shares = activeAssignments(service).map(({ allowedCopies = 1 }) => allowedCopies);
  const max = Math.max(
    1,
    shares.reduce((sum, share) => sum + share, 0),
  );
  const min = Math.min(spec.selfOrganising.min, max);
  return { ...spec, selfOrganising: { ...spec.selfOrganising, min, max } };
}

/**
 * Returns the desired number of instances. For a per-node or per-site service this is derived
 * from the instance records, because every place has one even while its child is offline.
 */
function wantedOf(
  { deleting, replicas }: ServiceRecord,
  spec: ServiceSpec,
  instances: readonly InstanceRecord[],
): number {
  if (deleting) return 0;
  if (!isForEachPlace(spec)) return replicas;
  const ids = new Set(instances.map(({ id }) => id));
  return instances.filter(
    ({ leaving, replaces }) => leaving === null && !(replaces !== null && ids.has(replaces)),
  ).length;
}

function failedUpdateOf(
  state: OrchestratorState,
  service: ServiceRecord,
): ServiceView['failedUpdate'] {
  if (currentVersion(service)?.cause !== 'failure') return null;
  const failed = service.versions?.findLast(({ outcome }) => outcome === 'failed');
  if (!failed) return null;
  const { setting, version = 0 } = findRevisionOf(state, service, failed.generation) ?? {};
  const reason = `${setting ? `after the change of ${setting}, ` : ''}${failed.reason ?? ''}`;
  return { generation: version, reason };
}

/** The history of the service, or that of its application, oldest first. */
export function versionViews(service: ServiceRecord, context: ViewContext): VersionView[] {
  const { key } = service;
  const specIn = ({ entry, generations }: ListedRevision) => {
    const member = readMembers(entry)
      .filter(isServiceMember)
      .find(({ name }) => name === key);
    const generation = generations[key] ?? 0;
    const spec =
      member?.spec ?? versionOf(service, generation)?.declared ?? service.specs.get(generation);
    return spec && shownSpec(service, spec);
  };
  const listed = listHistory(context, subjectOf(service), isServing(serviceView(service, context)));
  const specs = listed.map(specIn);
  return listed.map(({ generations, row, version }, at) => ({
    ...row,
    generation: version,
    parentVersion: (service.owner === 'parent' && version) || undefined,
    isPresent: at === listed.length - 1,
    change: Object.hasOwn(generations, key)
      ? changeTo(row, specs[at], specs[at - 1], service)
      : 'not part of its application',
    reason: row.reason ?? '',
    spec: specs[at],
  }));
}

/** A site that has rolled back is degraded although all of its instances serve. */
export function isServing({ halted, owner, phase, running, wanted }: ServiceView): boolean {
  if (phase === 'RUNNING' || phase === 'COMPLETED') return true;
  return owner === 'parent' && !!halted && running >= wanted;
}

function changeTo(
  { cause, sameAs, setting }: HistoryRow,
  spec: ServiceSpec | undefined,
  before: ServiceSpec | undefined,
  { application }: ServiceRecord,
): string {
  if (cause === 'restart') return 'restarted';
  if (cause !== 'apply') return setting ?? `as version ${sameAs}`;
  if (!spec || !before) return '';
  const rest = application ? 'other members or configs' : 'its configs or artifacts';
  return changedFields(before, spec).join(', ') || rest;
}
