/** What the API shows of services and their versions. */

import { must } from '../../../core/base/assert.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { withRelativeNames } from '../../../core/kinds/references.ts';
import { isAbsent } from '../../../core/model/spec/membership.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { changedFields } from '../../../core/model/spec/spec-change.ts';
import { bootNamesOf } from '../../../core/model/spec/vm.ts';
import type { ServiceView, VersionView } from '../../../core/model/views/views.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  VersionRecord,
} from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { explainWaitingCopies } from '../../../core/quotas/allowed-copies.ts';
import { explainFullNamespace } from '../../../core/quotas/instance-limit.ts';
import { isRemoved } from '../../applications/core/members.ts';
import { scalingView } from '../../autoscaling/core/scaling-views.ts';
import { explainSilence } from '../../rollouts/core/silent-sites.ts';
import { parentVersionOf } from '../../rollouts/core/site-versions.ts';
import { explainStops } from '../../rollouts/core/stops.ts';
import { currentVersion, specOf } from '../../rollouts/core/versions.ts';
import { explainRevertedSources } from '../../values/core/rollouts.ts';
import { explainSkippedSites } from '../../values/core/skipped-sites.ts';
import { explainPins } from '../../waves/core/reasons.ts';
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
  const { halted, hasGivenUp, phase, reason, skipped, stoppedSites } = phaseOf(
    service,
    instances,
    wanted,
    context,
  );
  return {
    name: service.key,
    labels: service.labels,
    owner: service.owner,
    application: service.application,
    generation: service.generation,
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
    failedUpdate: failedUpdateOf(service),
    isCanaryReady: phase === 'UPDATING' && reason !== '' && reason === canaryReason(service),
    hasGivenUp,
    isDeleted: service.deleting || undefined,
    ...(spec.autoscale && { scaling: scalingView(service, context) }),
    ...(halted && { halted }),
    ...(skipped && { skipped }),
    ...(stoppedSites && { stoppedSites }),
    silence: explainSilence(context.state, service) || undefined,
    stop: explainStops(context, service) || undefined,
    ...(spec.publish.length > 0 && {
      openPorts: [...context.published.openPortsOfKey(service.key)],
    }),
  };
}

/**
 * Returns the spec to show to users, without the secrets that a spec assigned by the parent
 * contains.
 */
function shownSpec(
  { service }: ServiceRecord,
  { application, namespace, sealed, sitePatches, siteTable, ...spec }: ServiceSpec,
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

function failedUpdateOf(service: ServiceRecord): ServiceView['failedUpdate'] {
  if (currentVersion(service)?.cause !== 'failure') return null;
  const failed = service.versions?.findLast(({ outcome }) => outcome === 'failed');
  return failed ? { generation: failed.generation, reason: failed.reason ?? '' } : null;
}

/** The last versions of the service, oldest first. */
export function versionViews(service: ServiceRecord): VersionView[] {
  const versions = service.versions ?? [];
  return versions.map((version, at) => {
    const { createdAtMs, generation, outcome, reason = '' } = version;
    const spec = shownSpec(service, version.declared ?? specOf(service, version));
    const before = versions[at - 1];
    return {
      generation,
      parentVersion: parentVersionOf(service, generation) ?? undefined,
      createdAtMs,
      outcome,
      isPresent: generation === service.generation,
      change: isAbsent(specOf(service, version))
        ? 'not part of its application'
        : changeTo(
            version,
            spec,
            before && shownSpec(service, before.declared ?? specOf(service, before)),
          ),
      reason,
      spec,
    };
  });
}

function changeTo(
  { cause, sameAs }: VersionRecord,
  spec: ServiceSpec,
  before: ServiceSpec | undefined,
): string {
  if (cause === 'restart') return 'restarted';
  if (sameAs !== undefined) return `as version ${sameAs}`;
  if (!before) return '';
  return changedFields(before, spec).join(', ') || 'its configs, secrets or site values';
}
