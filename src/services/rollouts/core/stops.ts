/**
 * Services that an operator has stopped (ADR 0024). The instances keep their records and their
 * assignments, and only their nodes end the programs.
 *
 * Invariants:
 *  - stops/keep-place: A stopped instance is neither replaced nor updated on its node, and no
 *    version fails because of it.
 *  - stops/local-stop-holds: Only a `start` at the same orchestrator lifts a stop, so the parent
 *    cannot start a database whose files someone is restoring at a site.
 *  - stops/site-can-start: A `start` at a site overrides the parent's current stop, so an offline
 *    site is never stuck.
 *  - stops/same-spread: A stop, or a `start` that overrides one, never lets an unproven release
 *    reach more sites at once.
 */
import { addTo } from '../../../core/base/collections/set-index.ts';
import { listNames } from '../../../core/base/list-names.ts';
import {
  type InstanceReport,
  reportedReason,
  type ServiceStop,
} from '../../../core/model/messages/messages.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';

type StopContext = Pick<ViewContext, 'observations' | 'state'>;

/** The stop that is in effect at this orchestrator: its own, or else the parent's. */
export function stopOf({
  overriddenStop,
  parentStop,
  stop,
}: ServiceRecord): ServiceStop | undefined {
  return stop ?? (parentStop?.id === overriddenStop ? undefined : parentStop);
}

/**
 * Who has stopped the instance, here, above or at its cluster. Undefined if it should run. The
 * program may not have exited yet.
 */
export function stoppedBy(context: StopContext, instance: InstanceRecord): string | undefined {
  const service = context.state.services.get(instance.service);
  const stop = service && stopOf(service);
  const report = latestReportOf(context, instance);
  return report?.stoppedBy ?? (stop?.id === report?.overriddenStop ? undefined : stop?.by);
}

/** A new version makes a report stale, but changes nothing about its stop (stops/same-spread). */
function latestReportOf({ observations }: StopContext, { child, id }: InstanceRecord) {
  return observations.children.get(child ?? '')?.instances.get(id);
}

/** Whether the service is stopped here or above, and no site has started it nevertheless. */
export function isStoppedEverywhere(context: StopContext, service: ServiceRecord): boolean {
  return stopOf(service) !== undefined && findOverriding(context, service).length === 0;
}

function findOverriding(context: StopContext, service: ServiceRecord): string[] {
  const instances = context.state.instancesOf(service.key);
  const running = instances.filter((one) => !one.leaving && stoppedBy(context, one) === undefined);
  return [...new Set(running.flatMap(({ child }) => child ?? []))].sort();
}

/** Describes all stops of the service, and where they are overridden. Empty if there is none. */
export function explainStops(context: StopContext, service: ServiceRecord): string {
  const { parentStop } = service;
  const stop = stopOf(service);
  const parts: string[] = [];
  if (stop) {
    const overriding = findOverriding(context, service);
    const except = overriding.length > 0 ? `, but started at ${listNames(overriding)}` : '';
    parts.push(describeStop(stop.by) + except);
  } else if (parentStop)
    parts.push(`${describeStop(parentStop.by)} at the parent, but started here`);
  const sitesByStopper = new Map<string, Set<string>>();
  for (const instance of context.state.instancesOf(service.key)) {
    const by = latestReportOf(context, instance)?.stoppedBy;
    if (by !== undefined && instance.leaving === null)
      addTo(sitesByStopper, by, instance.child ?? '');
  }
  for (const [by, sites] of sitesByStopper)
    parts.push(`${describeStop(by)} at ${listNames([...sites].sort())}`);
  return parts.join('; ');
}

export function describeStop(by: string): string {
  return `stopped by ${by}`;
}

/** The part of a cluster's report that says whether the copies for an assignment are stopped. */
export function reportStop(
  service: ServiceRecord,
  copies: readonly InstanceRecord[],
  context: StopContext,
): Partial<InstanceReport> {
  const { observations } = context;
  const kept = copies.filter(({ leaving }) => leaving === null);
  const stoppers = kept.map((one) => stoppedBy(context, one));
  const [by = stopOf(service)?.by] = stoppers;
  if (by === undefined || stoppers.includes(undefined))
    return service.parentStop ? { overriddenStop: service.parentStop.id } : {};
  // The parent knows its own stop, and must see at once that its `start` has lifted it.
  const isStoppedBelow =
    kept.length > 0 && kept.every((one) => observations.reportOf(one)?.stoppedBy);
  const own = service.stop || isStoppedBelow ? { stoppedBy: by } : {};
  if (copies.some((one) => isStillRunning(context, one))) return own;
  const idle = {
    endpoints: [],
    restarts: 0,
    ready: undefined,
    isDeferred: undefined,
    isFinal: undefined,
  };
  return { ...own, ...idle, state: 'STOPPED', reason: reportedReason(describeStop(by)) };
}

/** Whether the instance's child is online, and has yet to confirm that the program has ended. */
export function isStillRunning({ observations }: StopContext, instance: InstanceRecord): boolean {
  if (instance.child === null || !observations.hasSession(instance.child)) return false;
  return observations.reportOf(instance)?.state !== 'STOPPED';
}
