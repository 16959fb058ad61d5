/** The members that a rollback of an application restores. */

import { isEqual } from '../../../core/base/equal.ts';
import type { MemberRequest } from '../../../core/model/application-requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { Shared } from '../../../core/model/spec/sharing.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { HistoryEntry } from '../../../releases/core/history.ts';
import { withCurrentPriority } from '../../preemption/core/admission.ts';
import { findOwnService } from '../../reconcile/core/services.ts';
import { withoutPatches } from '../../values/core/site-patches.ts';
import { isServiceMember } from './member-requests.ts';
import { currentSpecOf } from './members.ts';
import { readMembers } from './records.ts';

/**
 * The members of an earlier version. Those that still exist keep their current `sharedWith`,
 * because a rollback must not restore access that has been revoked (namespaces/owner-shares).
 */
export function restoreMembers(
  state: OrchestratorState,
  version: HistoryEntry | undefined,
): MemberRequest[] {
  return readMembers(version).map((member) => {
    if (isServiceMember(member)) {
      const service = findOwnService(state, member.name);
      return { ...member, spec: withSharing(member.spec, service && currentSpecOf(service)) };
    }
    // The casts are safe: the spec of every member is an object, and `sharedWith` is optional.
    const current = state.resource(member.kind, member.name)?.spec as Shared | undefined;
    return { ...member, spec: withSharing(member.spec as Shared, current) };
  });
}

/** The members for an automatic rollback (preemption/rollback-keeps-priority). */
export function withCurrentPriorities(
  state: OrchestratorState,
  members: readonly MemberRequest[],
): MemberRequest[] {
  return members.map((member) => {
    if (!isServiceMember(member)) return member;
    const service = findOwnService(state, member.name);
    return service ? { ...member, spec: withCurrentPriority(state, service, member.spec) } : member;
  });
}

function withSharing<Spec extends Shared>(spec: Spec, current: Shared | undefined): Spec {
  if (!current || isEqual(spec.sharedWith, current.sharedWith)) return spec;
  return { ...spec, sharedWith: current.sharedWith };
}

/** Whether the service has the spec of one of the members, apart from its count and patches. */
export function isDeclaredIn(members: readonly MemberRequest[], service: ServiceRecord): boolean {
  const comparable = (spec: ServiceSpec) => ({
    ...withoutPatches(spec),
    replicas: typeof spec.replicas === 'number' ? 1 : spec.replicas,
  });
  const member = members.filter(isServiceMember).find(({ name }) => name === service.key);
  const declared = service.declared ?? currentSpecOf(service);
  return member !== undefined && isEqual(comparable(member.spec), comparable(declared));
}
