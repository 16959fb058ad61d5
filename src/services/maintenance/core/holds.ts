/**
 * The gate between a staged version and its activation at a site (ADR 0026).
 *
 * Invariants:
 *  - maintenance/released-only: A site begins no switch while the parent holds any of its members,
 *    except to leave a version that the parent has rolled back.
 *  - maintenance/in-window-only: Outside its windows, a site switches only for a first deployment,
 *    a rollback, `--now`, or a version that changes a broken service or one of its dependencies.
 */

import { addTo } from '../../../core/base/collections/set-index.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { fullName, namespaceOf } from '../../../core/base/namespaces.ts';
import type { UpdateHold } from '../../../core/model/rollouts/maintenance.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { InstanceRecord, ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { currentSpecOf, queryMembers, someMember } from '../../applications/core/members.ts';
import { hasWorked } from '../../applications/core/trials.ts';
import { findExcuse } from '../../conditions/core/excuses.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import { findLockHold, hasClosedLocks } from '../../update-locks/core/handshake.ts';
import { rolloutOf } from '../../waves/core/records.ts';
import { RETURN_GRACE_MS } from './parent-contact.ts';
import { type HoldCause, SiteClock } from './site-clock.ts';
import { awaitsSwitch, isPending, isUnreleased, isUrgent, ownInstancesOf } from './switches.ts';

type HoldContext = Pick<OrchestratorContext, 'local' | 'observations' | 'state'>;

/** Why the service and its application may not switch to their current versions now. */
export function findHold(context: HoldContext, service: ServiceRecord): UpdateHold | undefined {
  // Locks also hold rollbacks, the later steps of a switch, and sites without windows.
  const lock = findLockHold(context, service);
  if (!awaitsSwitch(context.state, service)) return lock && { ...lock, isStaged: true };
  const isStaged = !findUnstaged(context, service);
  const cause = findCause(context, service, isStaged) ?? lock;
  return cause && { ...cause, isStaged };
}

function findCause(
  context: HoldContext,
  service: ServiceRecord,
  isStaged: boolean,
): HoldCause | undefined {
  const { local } = context;
  if (someMember(context, service, isPendingAndUnreleased))
    return { cause: 'release', reason: 'waiting for the version to be released to the site' };
  if (someMember(context, service, isPendingAndUrgent)) return undefined;
  const watch = local(HoldWatch);
  const isServing = queryMembers(context, service, isDeployed) && !watch.isBroken(service);
  const closed = isServing ? local(SiteClock).findWindowHold() : undefined;
  if (closed || service.owner === 'user' || !watch.awaitsParent(service, isStaged)) return closed;
  return { cause: 'parent', reason: 'waiting for the parent to confirm the release' };
}

function isPendingAndUnreleased({ state }: HoldContext, service: ServiceRecord): boolean {
  return isPending(service) && isUnreleased(state, service);
}

function isPendingAndUrgent({ state }: HoldContext, service: ServiceRecord): boolean {
  return isPending(service) && (isUrgent(service) || !!rolloutOf(state, service)?.isUrgent);
}

/**
 * Whether the first deployment has succeeded. If the next version arrived within `provenAfter`, the
 * first one was never recorded as working, although it may have served for days since.
 */
function isDeployed(
  { observations, state }: HoldContext,
  members: readonly ServiceRecord[],
): boolean {
  if (members.some(hasWorked)) return true;
  const instances = members.flatMap((member) => ownInstancesOf(state, member));
  const active = instances.filter(({ isStaging }) => !isStaging);
  const isProven = (one: InstanceRecord) =>
    observations.isProven(one, state.specOf(one).update.provenAfter);
  return active.length > 0 && active.every(isProven);
}

/** A new instance of the application that has no place yet, or is still downloading. */
export function findUnstaged(
  context: HoldContext,
  service: ServiceRecord,
): InstanceRecord | undefined {
  const own = listUnstaged(context, [service]);
  const unstaged = [...own, ...queryMembers(context, service, listUnstaged)];
  // An added member may lack a place only because another member does not fit.
  return unstaged.find(({ replaces }) => replaces !== null) ?? unstaged[0];
}

function listUnstaged({ observations, state }: HoldContext, members: readonly ServiceRecord[]) {
  return members
    .filter((member) => isPending(member) && !stopOf(member))
    .flatMap((member) => ownInstancesOf(state, member))
    .filter((one) => one.isStaging && !one.lost && !observations.reportOf(one)?.isStaged);
}

/** The times are steady times. */
interface WatchedSwitch {
  hold?: UpdateHold | undefined;
  stagedAtMs?: number | undefined;
  /** When the application will have been down for longer than a start may take. */
  brokenAtMs?: number | undefined;
}

/** Follows the pending switches over time, so that the reconciler runs only if a hold changes. */
export class HoldWatch {
  readonly #context: OrchestratorContext;
  readonly #switches = new Map<string, WatchedSwitch>();

  constructor(context: OrchestratorContext) {
    this.#context = context;
    context.feed.subscribe({
      serviceChanged: (key) => {
        const service = context.state.services.get(key);
        if (!service || !(service.pendingSwitch || hasClosedLocks(context.state, service)))
          this.#switches.delete(key);
        else if (!this.#switches.has(key)) this.#switches.set(key, {});
      },
      serviceRemoved: (key) => this.#switches.delete(key),
      observationsReset: () => this.#switches.clear(),
    });
  }

  isBroken({ key }: ServiceRecord): boolean {
    return this.#context.clock.steadyMs >= (this.#switches.get(key)?.brokenAtMs ?? Infinity);
  }

  awaitsParent({ key }: ServiceRecord, isStaged: boolean): boolean {
    const { clock, parentContact } = this.#context;
    if (parentContact.isAwaited(clock.steadyMs)) return true;
    // When the link returns, a download can finish before the uplink has reconnected.
    const { stagedAtMs = clock.steadyMs } = this.#switches.get(key) ?? {};
    return !parentContact.isCurrent && isStaged && clock.steadyMs < stagedAtMs + RETURN_GRACE_MS;
  }

  refresh(): void {
    if (this.#switches.size > 0) this.#context.state.cache.during(() => this.#refreshAll());
  }

  #refreshAll(): void {
    const context = this.#context;
    const { clock, feed, state } = context;
    for (const [key, watched] of this.#switches) {
      const service = state.services.get(key);
      if (
        !service ||
        !(watched.hold || awaitsSwitch(state, service) || hasClosedLocks(state, service))
      )
        continue;
      const down = queryMembers(context, service, findFixableOutage);
      if (down) watched.brokenAtMs ??= clock.steadyMs + state.specOf(down).update.deadline;
      else watched.brokenAtMs = undefined;
      if (findUnstaged(context, service)) watched.stagedAtMs = undefined;
      else watched.stagedAtMs ??= clock.steadyMs;
      const hold = findHold(context, service);
      if (isEqual(hold, watched.hold)) continue;
      watched.hold = hold;
      feed.serviceChanged(key);
      for (const id of service.assignments?.keys() ?? []) feed.assignmentChanged(id);
    }
  }
}

/** Looks at the members that the switch changes, and all that depend on them, directly or not. */
function findFixableOutage(
  context: HoldContext,
  members: readonly ServiceRecord[],
): InstanceRecord | undefined {
  const dependents = new Map<string, Set<ServiceRecord>>();
  for (const member of members) {
    const { dependsOn = [], uses } = currentSpecOf(member);
    const namespace = namespaceOf(member.service);
    for (const { service } of dependsOn) addTo(dependents, fullName(service, namespace), member);
    for (const { service } of uses) addTo(dependents, service, member);
  }
  const fixable = new Set(members.filter(isPending));
  for (const { service } of fixable)
    for (const member of dependents.get(service) ?? []) fixable.add(member);
  return [...fixable].flatMap((one) => findOutage(context, one))[0];
}

/** The instances that should serve, if none of them does and their nodes are not to blame. */
function findOutage(context: HoldContext, service: ServiceRecord): InstanceRecord[] {
  const { observations, state } = context;
  const isDown = (one: InstanceRecord) =>
    (one.child === null || observations.hasSession(one.child)) &&
    !observations.isProven(one, state.specOf(one).update.provenAfter) &&
    !findExcuse(context, one);
  const active = ownInstancesOf(state, service).filter(({ isStaging }) => !isStaging);
  return !stopOf(service) && active.every(isDown) ? active : [];
}
