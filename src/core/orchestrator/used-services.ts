/** Where an instance may connect to, because its service declares it (ADR 0031). */
import { ABOVE, type ServiceTarget } from '../model/connections.ts';
import { CodedError } from '../model/errors.ts';
import { isSilent } from './failure-detection.ts';
import type { InstanceRecord, ServiceRecord } from './records.ts';
import { assignmentOf, parentKey } from './services.ts';
import type { OrchestratorState } from './state.ts';
import type { ViewContext } from './views.ts';

/** Who uses which service. */
export interface ServiceUse {
  readonly child: string;
  /** Missing for a service of the users of a cluster, which has checked it. */
  readonly instance?: string | undefined;
  readonly service: string;
}

export interface UsedService {
  /** Its ready instances at this orchestrator. Null: the parent knows them. */
  readonly instances: readonly InstanceRecord[] | null;
  /** For the parent: the id that it has for the instance that connects. */
  readonly assignment?: string | undefined;
}

/** Throws `not_found` if the use is not declared (U1). */
export function findUsedService(context: ViewContext, use: ServiceUse): UsedService {
  const { state } = context;
  const { child, instance, service } = use;
  const owner = instance === undefined ? null : declaringService(context, use);
  if (owner?.owner === 'parent') return { instances: null, assignment: assignmentOf(owner) };
  if (instance === undefined && state.children.get(child)?.record.kind !== 'cluster')
    throw new CodedError('not_found', 'an instance of this node');
  const used = state.services.get(service);
  if (used) return { instances: readyInstances(context, used.key) };
  if (state.upstream === null) throw new CodedError('not_found', `service ${service}`);
  return { instances: null };
}

/**
 * The instances with which the child may connect. `above`: what the parent lists, if it knows the
 * service. So instances of the same site are reached without it.
 */
export function targetsFor(
  context: ViewContext,
  { child }: ServiceUse,
  { instances }: UsedService,
  above: readonly ServiceTarget[],
): readonly ServiceTarget[] {
  const here = (found: readonly InstanceRecord[]): ServiceTarget[] =>
    found.map((instance) => targetOf(context, instance, child));
  if (instances !== null) return here(instances);
  return above.flatMap((one) =>
    one.isHere ? here(readyCopies(context, one.id)) : [{ ...one, id: ABOVE + one.id }],
  );
}

/** `asking`: the child that wants to connect. Null: this orchestrator, for a user. */
export function targetOf(
  { nowMs, observations }: ViewContext,
  { child, id }: InstanceRecord,
  asking: string | null,
): ServiceTarget {
  const link = observations.children.get(child ?? '');
  const isHeard = link !== undefined && link.session !== null && !isSilent(link, nowMs);
  return { id, isHere: child === asking, ...(!isHeard && { isSilent: true }) };
}

/** Whether the service has no instance while it has no users. */
export function runsOnDemand({ services }: OrchestratorState, name: string): boolean {
  const service = services.get(name);
  return service?.specs.get(service.generation)?.selfOrganising?.min === 0;
}

/** The ready copies of an instance of the parent. `assignment`: its id there. */
export function readyCopies(context: ViewContext, assignment: string): readonly InstanceRecord[] {
  return readyInstances(context, parentKey(assignment));
}

function declaringService(
  { state }: ViewContext,
  { child, instance: id = '', service: used }: ServiceUse,
): ServiceRecord {
  const instance = state.instances.get(id);
  const service = state.services.get(instance?.service ?? '');
  const spec = service?.specs.get(instance?.generation ?? 0);
  if (!service || instance?.child !== child || !spec?.uses.some((use) => use.service === used))
    throw new CodedError('not_found', `service ${used} among those that ${id} uses`);
  return service;
}

export function readyInstances(
  { observations, state }: ViewContext,
  key: string,
): InstanceRecord[] {
  return state.instancesOf(key).filter((instance) => {
    const report = observations.reportOf(instance);
    const isReady = report?.state === 'RUNNING' && report.ready !== false;
    return instance.leaving === null && isReady && report.endpoints.length > 0;
  });
}
