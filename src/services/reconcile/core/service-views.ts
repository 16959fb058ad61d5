/** What the API shows of services: their phase, the reason for it, and their versions. */

import { must } from '../../../core/base/assert.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { withRelativeNames } from '../../../core/kinds/references.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { changedFields } from '../../../core/model/spec/spec-change.ts';
import { bootNamesOf } from '../../../core/model/spec/vm.ts';
import type { ServicePhase, ServiceView, VersionView } from '../../../core/model/views/views.ts';
import type {
  InstanceRecord,
  ServiceRecord,
  VersionRecord,
} from '../../../core/orchestrator/state/records.ts';
import { stateOf, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { explainWaitingCopies } from '../../../core/quotas/allowed-copies.ts';
import { currentVersion, lastWorking, specOf } from '../../rollouts/core/versions.ts';
import { isUpdatingCopies } from '../../self-organising/core/copy-updates.ts';
import { explainDeletedInstances, explainDeletion } from './deletion-reasons.ts';
import { explainNoPlace } from './places.ts';

export function serviceView(service: ServiceRecord, context: ViewContext): ServiceView {
  const instances = context.state.instancesOf(service.key);
  const running = instances.filter((instance) => context.observations.isReady(instance)).length;
  const spec = shownSpec(
    service,
    service.declared ?? must(service.specs.get(service.generation), 'spec'),
  );
  const wanted = wantedOf(service, spec, instances);
  const { phase, reason } = phaseOf(service, instances, { running, wanted }, context);
  return {
    name: service.key,
    labels: service.labels,
    owner: service.owner,
    assignment: service.assignment,
    generation: service.generation,
    phase,
    reason:
      reason ||
      explainWaitingCopies(service, context) ||
      context.published.problemOf(service.key) ||
      explainDeletedInstances(instances, context),
    wanted,
    running,
    createdAtMs: service.createdAtMs,
    updatedAtMs: service.updatedAtMs,
    spec: isForEachPlace(spec) ? spec : { ...spec, replicas: service.replicas },
    failedUpdate: failedUpdateOf(service),
    isCanaryReady: phase === 'UPDATING' && reason !== '' && reason === canaryReason(service),
    isDeleted: service.deleting || undefined,
    ...(spec.publish.length > 0 && { openPorts: [...context.published.openPortsOf(service.key)] }),
  };
}

/**
 * Returns the spec to show to users, without the secrets that a spec assigned by the parent
 * contains.
 */
function shownSpec(
  { service }: ServiceRecord,
  { sealed: _, namespace: __, ...spec }: ServiceSpec,
): ServiceSpec {
  const named =
    spec.runtime === 'vm' && spec.blobs ? { ...spec, ...bootNamesOf(spec.blobs) } : spec;
  return withRelativeNames('Service', named, namespaceOf(service));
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
      createdAtMs,
      outcome,
      isPresent: generation === service.generation,
      change: changeTo(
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
  return changedFields(before, spec).join(', ') || 'its configs or secrets';
}

function phaseOf(
  service: ServiceRecord,
  instances: readonly InstanceRecord[],
  { running, wanted }: Pick<ServiceView, 'running' | 'wanted'>,
  context: ViewContext,
): { phase: ServicePhase; reason: string } {
  if (service.deleting) return { phase: 'STOPPING', reason: explainDeletion(instances, context) };
  const states = instances.map((instance) => ({
    ...stateOf(instance, context),
    isReady: context.observations.isReady(instance),
  }));
  const current = instances.filter((instance) => instance.leaving === null);
  const waiting = states.find((one) => one.state === 'REQUESTED' && one.reason !== '');
  const failed = states.find((one) => one.state === 'FAILED');
  const starting = states.find(
    (one, at) => (one.state === 'STARTING' || instances[at]?.isStaging) && one.reason !== '',
  );
  const present = must(service.specs.get(service.generation), 'present spec');
  const isEverywhere = isForEachPlace(present);
  if (present.selfOrganising && wanted === 0 && current.length === 0)
    return { phase: 'RUNNING', reason: NO_USERS };
  const site = current.find((instance) => isUpdatingCopies(instance, context.observations));
  if (site || current.some((instance) => instance.generation !== service.generation)) {
    const reason =
      (waiting ?? failed ?? starting)?.reason ??
      (site ? reasonOfCopies(site, context) : canaryReason(service));
    const isForUser = reason !== '' && reason === canaryReason(service);
    return {
      phase: 'UPDATING',
      reason: isEverywhere && !isForUser ? reasonOfUpdate(service, current, context) : reason,
    };
  }
  if (isEverywhere && wanted === 0)
    return {
      phase: 'REQUESTED',
      reason: explainWaitingCopies(service, context) || explainNoPlace(present),
    };
  if (isEverywhere) return phaseOfPlaces(service, current, context);
  const notReady = states.filter((one) => one.state === 'RUNNING' && !one.isReady);
  // A move has no successor yet while the policy module is being queried.
  const isMoving = current.some(({ lost, move }) => move !== null && !lost);
  if (isMoving || states.some((one) => one.state === 'MIGRATING'))
    return { phase: 'MIGRATING', reason: (waiting ?? notReady[0])?.reason ?? '' };
  if (failed && running < wanted) return { phase: 'FAILED', reason: failed.reason };
  if (running + notReady.length >= wanted)
    return {
      phase: states.some((one) => one.state === 'SCALING') ? 'SCALING' : 'RUNNING',
      reason: running < wanted ? (notReady[0]?.reason ?? '') : '',
    };
  return {
    phase: running > 0 ? 'SCALING' : 'REQUESTED',
    reason: (waiting ?? starting ?? notReady[0])?.reason ?? '',
  };
}

function reasonOfCopies(site: InstanceRecord, context: ViewContext): string {
  const { reason } = stateOf(site, context);
  return `${site.child} replaces its instances${reason === '' ? '' : `; ${reason}`}`;
}

/** For a service with one instance per place, reports which places are missing. */
function phaseOfPlaces(
  service: ServiceRecord,
  instances: readonly InstanceRecord[],
  context: ViewContext,
): { phase: ServicePhase; reason: string } {
  const missing = instances.filter((instance) => !context.observations.isReady(instance));
  // `apply --wait` must not report success while the version can still be rolled back.
  if (missing.length === 0 && currentVersion(service)?.outcome === 'open' && lastWorking(service))
    return { phase: 'UPDATING', reason: 'waiting for the new version to stay ready everywhere' };
  if (missing.length === 0)
    return { phase: 'RUNNING', reason: describeRollbacks(instances, context) };
  return {
    phase: missing.length === instances.length ? 'REQUESTED' : 'SCALING',
    reason: `not ready: ${listPlaces(missing, context)}`,
  };
}

/**
 * For a service with one instance per place, reports which places an update has not reached or is
 * waiting for.
 */
function reasonOfUpdate(
  { generation }: ServiceRecord,
  instances: readonly InstanceRecord[],
  context: ViewContext,
): string {
  // Skip instances that have a successor, because the successor is at the same place and its state
  // is more informative.
  const places = instances.filter(({ id }) => context.state.successorOf(id) === null);
  const isNew = (one: InstanceRecord) => one.generation === generation;
  const { observations } = context;
  const missing = places.filter(
    (one) => !isNew(one) || !observations.isReady(one) || isUpdatingCopies(one, observations),
  );
  const said = `${places.length - missing.length} of ${places.length} have the new version`;
  // The update is waiting for the places where it has already started, so they come first.
  const ordered = missing.toSorted((a, b) => Number(isNew(b)) - Number(isNew(a)));
  const rollbacks = describeRollbacks(places, context);
  if (rollbacks !== '') return `${rollbacks}; the rollout is halted`;
  return missing.length === 0 ? said : `${said}; not yet: ${listPlaces(ordered, context)}`;
}

/** The places of the instances, and the first problem that one of them has. */
function listPlaces(instances: readonly InstanceRecord[], context: ViewContext): string {
  const names = instances.map(({ child, place }) => child || place || 'its own nodes');
  const more = names.length - MISSING_SHOWN;
  const listed = `${names.slice(0, MISSING_SHOWN).join(', ')}${more > 0 ? ` and ${more} more` : ''}`;
  for (const [at, instance] of instances.entries()) {
    const { child } = instance;
    if (child !== null && !context.observations.hasSession(child))
      return `${listed}; ${child} is not connected`;
    const { reason } = stateOf(instance, context);
    if (reason.startsWith(`${names[at]} `)) return `${listed}; ${reason}`;
    if (reason !== '') return `${listed}; ${names[at]}: ${reason}`;
  }
  return listed;
}

const NO_USERS = 'has no users; the next DNS query starts an instance';

const MISSING_SHOWN = 5;

function canaryReason({ generation, key, promoted, specs }: ServiceRecord): string {
  const isCanary = specs.get(generation)?.update.strategy === 'canary' && promoted !== generation;
  return isCanary
    ? `paused after its canary instance: tendril promote ${key}, or tendril rollback ${key}`
    : '';
}

/** Names the sites that have rolled back, and the first cause. Empty if there are none. */
function describeRollbacks(instances: readonly InstanceRecord[], context: ViewContext): string {
  const [first, ...others] = instances.flatMap((instance) => {
    const { rolledBack } = context.observations.reportOf(instance) ?? {};
    return rolledBack ? { ...rolledBack, site: instance.child } : [];
  });
  if (!first) return '';
  const more = others.length > 0 ? ` and ${others.length} more` : '';
  return `${first.site}${more} rolled back version ${first.version}: ${first.reason}`;
}
