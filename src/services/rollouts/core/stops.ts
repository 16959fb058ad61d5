/**
 * Services that an operator has stopped (ADR 0070). The instances keep their records and their
 * assignments, and only their nodes end the programs.
 *
 * Invariants:
 *  - stops/keep-place: A stopped instance is neither replaced nor updated on its node, and no
 *    version fails because of it.
 *  - stops/local-stop-holds: Only a `start` at the same orchestrator lifts a stop, so the parent
 *    cannot start a database whose files someone is restoring at a site.
 *  - stops/site-can-start: A `start` at a site overrides the parent's current stop, so an offline
 *    site is never stuck.
 */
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
export function stoppedBy(
  { observations, state }: StopContext,
  instance: InstanceRecord,
): string | undefined {
  const service = state.services.get(instance.service);
  const stop = service && stopOf(service);
  const report = observations.reportOf(instance);
  return report?.stoppedBy ?? (stop?.id === report?.overriddenStop ? undefined : stop?.by);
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
