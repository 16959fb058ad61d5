/**
 * Decides whether all members of an application can be applied, before any of them is.
 *
 * Invariant:
 *  - applications/all-or-nothing: A refused application changes nothing, and an accepted one is
 *    stored completely by the same log entry.
 */

import { must } from '../../../core/base/assert.ts';
import { isEqual } from '../../../core/base/equal.ts';
import { namespaceOf, shortName } from '../../../core/base/namespaces.ts';
import { addUse, NO_USE } from '../../../core/capacity/quota-use.ts';
import { otherUsersOf, refuseOversizedUsers, usersOf } from '../../../core/kinds/config/rules.ts';
import { RULES } from '../../../core/kinds/rules.ts';
import type { MemberRequest } from '../../../core/model/application-requests.ts';
import type {
  RequestRefusal,
  ResourceRequest,
  ServiceRequest,
} from '../../../core/model/requests.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { checkGrowth } from '../../../core/quotas/check-growth.ts';
import { StorageBudget, storedSizeOfResource } from '../../../core/quotas/storage-budget.ts';
import type { StoredMember } from '../../../releases/core/history.ts';
import { refuseMixedPriorities, refusePriority } from '../../preemption/core/admission.ts';
import { providersOf, resourcesUsedBy } from '../../reconcile/core/contents.ts';
import { growthOfApply } from '../../reconcile/core/requests.ts';
import { checkServices, refuseOversized } from '../../reconcile/core/service-requests.ts';
import { refuseEndOfPins } from '../../waves/core/pin-admission.ts';
import { findRollout } from '../../waves/core/records.ts';
import { applicationLimits } from './limits.ts';
import {
  describeMember,
  idOfMember,
  isResourceMember,
  isServiceMember,
} from './member-requests.ts';
import { isColocated } from './members.ts';
import { refuseForeignMember } from './ownership.ts';
import {
  APPLICATION_KIND,
  historyOf,
  isSameResource,
  readMembers,
  writeMember,
} from './records.ts';

/** Returns why the application cannot have exactly these members, or null if it can. */
export function checkMembers(
  state: OrchestratorState,
  name: string,
  members: readonly MemberRequest[],
  { isAutomatic = false, isRollback = false } = {},
): RequestRefusal | null {
  const { applications } = applicationLimits;
  const isNew = !state.resource(APPLICATION_KIND, name);
  if (isNew && state.countResources(APPLICATION_KIND) >= applications)
    return refuseLimit(applications, 'application');
  const foreign = findFirst(members, (member) => refuseForeignMember(state, name, member));
  if (foreign) return foreign;
  const resources = members.filter(isResourceMember);
  const services = members.filter(isServiceMember);
  const rollout = findRollout(state, { kind: 'Application', name });
  const budget = new StorageBudget(state, name, { isRollback });
  const changed = resources
    .map((resource) => ({ resource, present: state.resource(resource.kind, resource.name) }))
    .filter(({ present, resource }) => !isSameResource(resource, present));
  return withTemporaryResources(
    state,
    resources,
    () =>
      findFirst(resources, (resource) => storeForCheck(state, resource)) ??
      findFirst(resources, (resource) => checkResource(state, resource)) ??
      findFirst(changed, ({ present, resource }) =>
        refuseOversizedUsers(state, resource, budget, { application: name, present }),
      ) ??
      checkRemovals(state, name, members) ??
      findFirst(services, (one) => refusePriority(state, one.name, one.spec)) ??
      refuseOversized(state, services, budget) ??
      reserveVersion(state, name, members, budget) ??
      refuseMixedPriorities(services) ??
      checkRollouts(services) ??
      findFirst(isAutomatic ? [] : services, (one) =>
        refuseEndOfPins(state, one.name, one.spec.replicas, rollout),
      ) ??
      checkHostPorts(services) ??
      checkSpreadDependencies(services) ??
      checkServiceMembers(state, name, services),
  );
}

/**
 * The rules of each kind read the state, so `check` may store these resources while it runs. They
 * are restored afterwards.
 */
function withTemporaryResources<T>(
  state: OrchestratorState,
  resources: readonly ResourceRequest[],
  check: () => T,
): T {
  const before = resources.map((one) => ({ one, record: state.resource(one.kind, one.name) }));
  try {
    return check();
  } finally {
    for (const { one, record } of before)
      if (record) state.putResource(record);
      else state.removeResource(one.kind, one.name);
  }
}

/** Call this only within `withTemporaryResources`. */
function storeTemporarily(state: OrchestratorState, resource: ResourceRequest): void {
  const { folderBytes, kind, labels, name, spec } = resource;
  state.putResource({ kind, name, labels, spec, folderBytes, createdAtMs: 0, updatedAtMs: 0 });
}

/** The members of the current version that `members` no longer lists. */
export function findUnlisted(
  state: OrchestratorState,
  name: string,
  members: readonly MemberRequest[],
): MemberRequest[] {
  const listed = new Set(members.map(idOfMember));
  return readMembers(historyOf(state, name).at(-1)).filter((one) => !listed.has(idOfMember(one)));
}

function findFirst<Item>(
  items: readonly Item[],
  check: (item: Item) => RequestRefusal | null,
): RequestRefusal | null {
  for (const item of items) {
    const refusal = check(item);
    if (refusal) return refusal;
  }
  return null;
}

/** A new version in the application's history has another copy of each member. */
function reserveVersion(
  state: OrchestratorState,
  name: string,
  members: readonly MemberRequest[],
  budget: StorageBudget,
): RequestRefusal | null {
  const [present, next] = [historyOf(state, name).at(-1)?.members, members.map(writeMember)];
  const isSame = next.every((member, at) => isSameResource(member, present?.[at]));
  // A deletion has no members, and must always succeed.
  if (next.length === 0 || (isSame && next.length === present?.length)) return null;
  const sizeOf = (all: readonly StoredMember[]) =>
    all.reduce((sum, member) => sum + storedSizeOfResource(member), 0);
  return budget.reserve(sizeOf(next), present && sizeOf(present));
}

function storeForCheck(state: OrchestratorState, resource: ResourceRequest): RequestRefusal | null {
  const { kind, name } = resource;
  const rules = must(RULES.get(kind), `the rules of ${kind}`);
  const max = must(rules.max, `the limit of ${kind}`);
  if (!state.resource(kind, name) && state.countResources(kind) >= max)
    return refuseLimit(max, kind.toLowerCase());
  const refusal = rules.quota?.(state, resource) ?? null;
  storeTemporarily(state, resource);
  return refusal;
}

function checkResource(state: OrchestratorState, resource: ResourceRequest): RequestRefusal | null {
  const { kind, name } = resource;
  const problem = RULES.get(kind)?.findProblem?.(state, resource);
  if (problem) return refuseConflict(problem);
  const other = (kind === 'Secret' ? providersOf(state, name) : []).find(
    (one) => one.name !== name && (one.spec.site ?? one.spec.sites) === undefined,
  );
  return other ? refuseConflict(`secret ${other.name} already provides ${name}`) : null;
}

/** Refuses to remove a config, secret or artifact that something would still use. */
function checkRemovals(
  state: OrchestratorState,
  name: string,
  members: readonly MemberRequest[],
): RequestRefusal | null {
  const unlisted = findUnlisted(state, name, members);
  const isLeaving = (singular: string, user: string) =>
    unlisted.some((one) => describeMember(one) === `${singular} ${user}`);
  return findFirst(unlisted.filter(isResourceMember), (removed) => {
    const id = idOfMember(removed);
    const ofMembers = members.filter(
      (one) => isServiceMember(one) && resourcesUsedBy(one.spec).includes(id),
    );
    const outside = usersOf(state, id).filter(({ application }) => application !== name);
    const programs = otherUsersOf(state, id).filter((one) => !isLeaving(one.singular, one.name));
    // Another namespace cannot block the removal, because its services keep their contents.
    const [user] = [
      ...ofMembers.map((one) => ({ singular: 'service', name: one.name })),
      ...outside.map(({ key }) => ({ singular: 'service', name: key })),
      ...programs,
    ].filter((one) => namespaceOf(one.name) === namespaceOf(name));
    if (!user) return null;
    const removal = `${describeMember(removed)} would be removed`;
    return refuseConflict(`${removal}, but ${user.singular} ${user.name} uses it`);
  });
}

function checkRollouts([first, ...rest]: readonly ServiceRequest[]): RequestRefusal | null {
  const other = rest.find(({ spec }) => !isEqual(spec.rollout, first?.spec.rollout));
  if (!other) return null;
  return refuseConflict(
    `${first?.name} and ${other.name} differ in rollout; set it only on the application`,
  );
}

export function checkHostPorts(services: readonly ServiceRequest[]): RequestRefusal | null {
  const users = new Map<string, string>();
  for (const { name, spec } of services.filter((one) => isColocated(one.spec) && one.spec.replicas))
    for (const { hostPort, protocol } of spec.ports) {
      const port = `${hostPort}/${protocol}`;
      const other = users.get(port) ?? name;
      if (other !== name) return refuseConflict(`${other} and ${name} both use host port ${port}`);
      if (hostPort !== undefined) users.set(port, name);
    }
  return null;
}

/** A node waits for a dependency without end, so something must bring the two together. */
function checkSpreadDependencies(services: readonly ServiceRequest[]): RequestRefusal | null {
  return findFirst(services, ({ name, spec }) => {
    if (!spec.application?.isSpread) return null;
    const needed = spec.dependsOn?.map(({ service }) => service) ?? [];
    const { node } = spec.placement;
    const isNear = (other: ServiceRequest) =>
      other.spec.replicas === 'per-node' ||
      (node !== undefined && node === other.spec.placement.node) ||
      spec.uses.some(({ near, service }) => near === 'node' && service === other.name);
    const apart = services.find((one) => needed.includes(shortName(one.name)) && !isNear(one));
    if (!apart) return null;
    return refuseConflict(
      `${name} depends on ${apart.name}, which spread may place on another node; remove the dependency, or list it in spec.uses with near: node`,
    );
  });
}

function checkServiceMembers(
  state: OrchestratorState,
  name: string,
  services: readonly ServiceRequest[],
): RequestRefusal | null {
  const result = checkServices(state, services);
  if (result && !result.ok) return result.error;
  return checkGrowth(state, namespaceOf(name), () =>
    services.reduce((sum, service) => addUse(sum, growthOfApply(state, service)), NO_USE),
  );
}

function refuseConflict(what: string): RequestRefusal {
  return { code: 'conflict', what, details: [] };
}

function refuseLimit(max: number, singular: string): RequestRefusal {
  const what = `an orchestrator can have at most ${max} ${singular}s`;
  return { code: 'limit_reached', what, details: [] };
}
