/**
 * Which instances an instance may connect with (ADR 0040). An instance in a cluster may consist of
 * several copies there. A target is an instance or one of its copies.
 *
 *  - connections/declared-use-only: An instance gets a connection only with a service that its own
 *    service declares to use.
 *  - connections/shared-with-sites: A cluster's own services reach only what the owner shares with
 *    sites, or what runs there.
 */

import { levelOf } from '../../../core/base/ids.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { DEFAULT_NAMESPACE, namespaceOf, namespaceOfId } from '../../../core/base/namespaces.ts';
import { splitServiceKey } from '../../../core/base/parent-key.ts';
import { CodedError } from '../../../core/model/errors.ts';
import {
  ABOVE,
  type ConnectionScope,
  type ServiceTarget,
} from '../../../core/model/messages/connections.ts';
import { isForEachPlace } from '../../../core/model/spec/replica-count.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { isSharedWithSites, SITES } from '../../../core/model/spec/sharing.ts';
import { isSharedWith } from '../../../core/orchestrator/access/namespace-borders.ts';
import { isSilent } from '../../../core/orchestrator/children/failure-detection.ts';
import { featureProgramsOn } from '../../../core/orchestrator/state/queries.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { activeAssignments } from '../../reconcile/core/assignments.ts';
import { clientAtParent, levelOfClient, taskOfClient } from './client-ids.ts';
import {
  instancesOfOwnSite,
  isAtSiteOf,
  isNode,
  leadsToSite,
  splitTarget,
  staysInSite,
} from './site-scope.ts';

/** A request by an instance or a cluster to use a service. */
export interface ServiceUse {
  readonly child: string;
  /**
   * The connecting instance. Omitted if it was declared in the cluster `child`, which has then
   * already authorised the use.
   */
  readonly instance?: string | undefined;
  readonly service: string;
  /** Only applies without `instance`. Otherwise the scope comes from the instance's spec. */
  readonly scope?: ConnectionScope;
}

export interface UsedService {
  /**
   * The service's ready instances at this orchestrator. Null if the parent has to be asked for
   * them.
   */
  readonly instances: readonly InstanceRecord[] | null;
  /** The id under which the parent knows the connecting instance. */
  readonly assignment?: string | undefined;
  readonly scope?: ConnectionScope;
  /** Whether `instances` is limited to the site of the child (connections/stay-in-site). */
  readonly isPerSite?: boolean;
}

/**
 * Resolves the service that an instance wants to use. Throws `not_found` if the use is not declared
 * (connections/declared-use-only) or the service is not shared (namespaces/owner-shares).
 */
export function findUsedService(context: ViewContext, use: ServiceUse): UsedService {
  const { assignment, scope, service } = resolveName(context.state, use);
  if (!service) return findAbove(context, { ...use, scope }, assignment);
  const instances = reachableInstances(context, { ...use, scope }, service);
  return { instances, isPerSite: staysInSite(service, scope) };
}

/**
 * The services at this orchestrator that the instance may use under this name, whichever
 * orchestrator has declared them. Empty where `findUsedService` throws.
 */
export function findServicesHere(
  state: OrchestratorState,
  use: ServiceUse,
): readonly ServiceRecord[] {
  try {
    const { assignment = '', service } = resolveName(state, use);
    return service ? [service] : assignedServices(state, assignment, use.service);
  } catch (error) {
    if (error instanceof CodedError) return [];
    throw error;
  }
}

interface ResolvedName extends Pick<UsedService, 'assignment' | 'scope'> {
  /** Absent if the name refers to a service that was declared above this orchestrator. */
  readonly service?: ServiceRecord;
}

function resolveName(state: OrchestratorState, use: ServiceUse): ResolvedName {
  const { child, instance, service } = use;
  const { owner, scope } =
    instance === undefined ? { owner: null, scope: use.scope } : findDeclaration(state, use);
  if (owner?.isOfParent) return { assignment: clientAtParent(instance ?? ''), scope };
  if (instance === undefined && state.children.get(child)?.record.kind !== 'cluster')
    throw new CodedError(
      'not_found',
      `the request from ${child} does not name one of its instances`,
    );
  const user = owner?.namespace ?? DEFAULT_NAMESPACE;
  // Only the `default` namespace spans levels of the tree. Any other namespace is unrelated to one
  // with the same name at another level.
  const crossesLevels = user === DEFAULT_NAMESPACE && namespaceOf(service) === DEFAULT_NAMESPACE;
  const used = state.services.get(service);
  // The same error as for a service that does not exist, so that a site learns nothing about other
  // services.
  const missing = () =>
    new CodedError('not_found', `service ${service}${owner ? '' : ` with sharedWith: [${SITES}]`}`);
  if (used?.owner === 'user' && (owner ? isSharedWith(used, user) : crossesLevels)) {
    if (isWithheld(use, used) && !state.instancesOf(used.key).some((one) => one.child === child))
      throw missing();
    return { service: used, scope };
  }
  if (state.upstream === null || !crossesLevels) throw missing();
  return { scope };
}

/**
 * Resolves a service that was declared above this orchestrator. Per-site services that run here are
 * resolved locally, so they never depend on the uplink.
 */
function findAbove(
  context: ViewContext,
  use: ServiceUse,
  assignment: string | undefined,
): UsedService {
  const { scope } = use;
  // Without an assignment, use an empty id. It selects services declared by the direct parent,
  // which is the next level in name resolution.
  const assigned = assignedServices(context.state, assignment ?? '', use.service);
  const perSite = assigned.filter((one) => !one.deleting && staysInSite(one, scope));
  if (perSite.length === 0) return { instances: null, assignment, scope };
  const instances = perSite.flatMap((one) => reachableInstances(context, use, one));
  return { instances, isPerSite: true };
}

/**
 * Whether a cluster asks on behalf of its own service, and the owner has not shared this service
 * with sites (connections/shared-with-sites).
 */
function isWithheld({ instance }: ServiceUse, { generation, specs }: ServiceRecord): boolean {
  return instance === undefined && !isSharedWithSites(specs.get(generation));
}

/**
 * Returns the `sharedWith` entry that this use needs to reach the instance, or undefined if none is
 * needed.
 */
export function sharingNeeded(use: ServiceUse, target: InstanceRecord): string | undefined {
  if (use.instance === undefined) return target.child === use.child ? undefined : SITES;
  const user = namespaceOfId(use.instance);
  return user === namespaceOf(use.service) ? undefined : user;
}

function reachableInstances(
  context: ViewContext,
  use: ServiceUse,
  service: ServiceRecord,
  among = context.state.instancesOf(service.key),
): readonly InstanceRecord[] {
  const { state } = context;
  const { child, scope } = use;
  if (!staysInSite(service, scope) && !isWithheld(use, service)) return readyAmong(context, among);
  // Do not filter by readiness for a cluster: its report only says whether all of its copies are
  // ready, and it knows itself which ones are.
  const instances = isNode(state, child)
    ? readyAmong(context, among)
    : among.filter(({ leaving }) => leaving === null);
  return instances.filter((one) => isAtSiteOf(state, child, one));
}

/**
 * The instances to which the child may connect. `above` is the parent's list, if the parent knows
 * the service. Instances at the same site are thus reached without the parent.
 */
export function targetsFor(
  context: ViewContext,
  use: ServiceUse,
  { instances, scope }: UsedService,
  above: readonly ServiceTarget[],
): readonly ServiceTarget[] {
  const here = (found: readonly InstanceRecord[]): ServiceTarget[] =>
    found.flatMap((instance) => targetsOf(context, instance, use.child));
  if (instances !== null) return here(instances);
  return above.flatMap((one) => {
    if (!one.isHere) return { ...one, id: ABOVE + one.id };
    const assigned = context.state.serviceOfAssignment(one.id);
    const copies = context.state.instancesOfAssignment(one.id);
    return assigned ? here(reachableInstances(context, { ...use, scope }, assigned, copies)) : [];
  });
}

/**
 * Called when there are no targets. Throws `no_local_instance` if the cause is
 * connections/stay-in-site.
 */
export function checkLocalInstance(
  { state }: ViewContext,
  { child, service }: ServiceUse,
  { isPerSite, scope }: UsedService,
): void {
  if (!(isPerSite ?? state.servicesOfParent(service).some((one) => staysInSite(one, scope))))
    return;
  const site = isNode(state, child) ? state.name : child;
  throw new CodedError(
    'no_local_instance',
    `connections to ${service} stay within ${site}, unless its entry in spec.uses has scope: anywhere`,
  );
}

/**
 * Lists the connection targets for an instance. `asking` is the child that wants to connect, or
 * null if this orchestrator is connecting a user.
 */
export function targetsOf(
  context: ViewContext,
  instance: InstanceRecord,
  asking: string | null,
): readonly ServiceTarget[] {
  const { nowMs, observations } = context;
  const { child, id } = instance;
  if (child === asking) return [{ id, isHere: true }];
  const link = observations.children.get(child ?? '');
  const isHeard = link !== undefined && link.session !== null && !isSilent(link, nowMs);
  const silence = isHeard ? {} : { isSilent: true };
  return copiesOf(context, instance).map((copy) => ({ id: copy, isHere: false, ...silence }));
}

/**
 * Lists the ready instances that can serve users of a published port. `target` comes from
 * `targetOfPort`. `child` is the cluster that opens the port, or null for this orchestrator.
 */
export function readyForUsers(
  context: ViewContext,
  target: string,
  child: string | null,
): readonly InstanceRecord[] {
  const { published, state } = context;
  const { service, site } = splitTarget(target);
  if (site !== undefined)
    return instancesAtSite(
      context,
      published.runningHere(service).flatMap((key) => state.instancesOf(key)),
      site,
    );
  const ready = published.runningHere(service).flatMap((key) => readyInstances(context, key));
  if (!published.staysInSite(service, child)) return ready;
  // A cluster needs no help to reach its own instances.
  return child === null ? instancesOfOwnSite(state, ready) : [];
}

/** The instances that lead to the site with this path. A cluster knows itself what is ready. */
export function instancesAtSite(
  context: ViewContext,
  instances: readonly InstanceRecord[],
  site: string,
): readonly InstanceRecord[] {
  const found = instances.filter((one) => leadsToSite(context.state, one, site));
  return site === '' ? readyAmong(context, found) : found.filter(({ leaving }) => leaving === null);
}

/** Whether the target is this instance, or one of its copies. */
export function standsFor(instance: string, target: string): boolean {
  return target === instance || target.startsWith(`${instance}.`);
}

/**
 * Finds the instance record for a target, which is either the instance itself or one of its copies
 * in a cluster.
 */
export function findInstance(state: OrchestratorState, target: string): InstanceRecord | undefined {
  const found = state.instances.get(target);
  if (found || levelOf(target) === 0) return found;
  return findInstance(state, target.slice(0, target.lastIndexOf('.')));
}

/**
 * Lists the ready copies to report to the parent (`readyCopies` in `InstanceReport`).
 */
export function copiesForParent(
  context: ViewContext,
  assignment: string,
  spec: ServiceSpec,
): string[] | undefined {
  if (!spec.ports.length || !(isForEachPlace(spec) || spec.selfOrganising || spec.autoscale))
    return undefined;
  const copies = readyCopies(context, assignment).flatMap((one) => copiesOf(context, one));
  return copies.length > 1 ? copies.slice(0, limits.listedCopies) : undefined;
}

function copiesOf({ observations }: ViewContext, instance: InstanceRecord): readonly string[] {
  const reported = observations.reportOf(instance)?.readyCopies ?? [instance.id];
  return reported.filter((copy) => standsFor(instance.id, copy));
}

/**
 * Lists the targets among the service's instances that the parent has assigned to this cluster.
 * They stand in for the parent's list if the cluster restarts while disconnected. See `UsedService`
 * for `assignment`.
 */
export function assignedTargets(
  state: OrchestratorState,
  assignment: string | undefined,
  service: string,
): readonly ServiceTarget[] {
  const assigned = assignedServices(state, assignment, service);
  return assigned.flatMap((one) => activeAssignments(one).map(({ id }) => ({ id, isHere: true })));
}

/**
 * The assigned services that were declared at the same level as `assignment`, or at any level if it
 * is missing.
 */
function assignedServices(
  state: OrchestratorState,
  assignment: string | undefined,
  service: string,
): readonly ServiceRecord[] {
  const isMeant = (key: string) =>
    assignment === undefined || splitServiceKey(key).level === levelOfClient(assignment) + 1;
  const user = namespaceOfId(assignment ?? '');
  return state
    .servicesOfParent(service)
    .filter((one) => isSharedWith(one, user) && isMeant(one.key));
}

/** Whether the service scales to zero when it has no users. */
export function runsOnDemand({ services }: OrchestratorState, name: string): boolean {
  const service = services.get(name);
  return service?.specs.get(service.generation)?.selfOrganising?.min === 0;
}

/** The ready copies of a parent's instance. `assignment` is its id at the parent. */
export function readyCopies(context: ViewContext, assignment: string): readonly InstanceRecord[] {
  return readyAmong(context, context.state.instancesOfAssignment(assignment));
}

/** The service or the task that a client belongs to. */
interface ClientOwner {
  readonly namespace: string;
  readonly isOfParent: boolean;
  readonly uses: ServiceSpec['uses'];
}

/** Returns undefined unless the client is assigned to the child. */
function findOwner(state: OrchestratorState, child: string, id: string): ClientOwner | undefined {
  const attempt = taskOfClient(id);
  if (attempt !== undefined) {
    const task = featureProgramsOn(state, child).find((one) => one.id === attempt);
    if (!task) return undefined;
    const { level, namespace } = task.scope;
    return { namespace, isOfParent: level > 0, uses: task.spec.uses };
  }
  const instance = state.instances.get(id);
  const service = state.services.get(instance?.service ?? '');
  if (!service || instance?.child !== child) return undefined;
  const uses = service.specs.get(instance.generation)?.uses ?? [];
  return { namespace: namespaceOf(service.service), isOfParent: service.owner === 'parent', uses };
}

function findDeclaration(
  state: OrchestratorState,
  { child, instance: id = '', service: used }: ServiceUse,
): { readonly owner: ClientOwner; readonly scope: ConnectionScope } {
  const owner = findOwner(state, child, id);
  const use = owner?.uses.find((one) => one.service === used);
  if (!owner || !use)
    throw new CodedError(
      'not_found',
      `${child} has no instance ${id} that lists service ${used} in spec.uses`,
    );
  return { owner, scope: use.scope };
}

export function readyInstances(context: ViewContext, key: string): InstanceRecord[] {
  return readyAmong(context, context.state.instancesOf(key));
}

function readyAmong(
  { observations }: ViewContext,
  instances: readonly InstanceRecord[],
): InstanceRecord[] {
  return instances.filter((instance) => {
    const report = observations.reportOf(instance);
    const isReady = report?.state === 'RUNNING' && report.ready !== false;
    return instance.leaving === null && isReady && report.endpoints.length > 0;
  });
}
