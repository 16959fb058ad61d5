/** The definitions of the requests about applications. */

import { isAllowed, type Principal } from '../../../core/access/principal.ts';
import { scopeOfName } from '../../../core/access/scopes.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import { ok } from '../../../core/base/result.ts';
import type {
  ApplicationRequest,
  MemberRequest,
} from '../../../core/model/application-requests.ts';
import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import { describeCommit } from '../../../core/model/rollouts/commit.ts';
import {
  type AuditedAction,
  auditAs,
  needsSystemWrite,
  notAudited,
  type RequestDefinitions,
  type RequiredPermission,
} from '../../../core/orchestrator/requests/definition.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import { RESOURCE_REQUESTS } from '../../../core/orchestrator/requests/resources.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { refuseIfOverBudget } from '../../../core/quotas/storage-budget.ts';
import type { ServiceReturn } from '../../../releases/core/rollbacks.ts';
import { findServiceReturns } from '../../../releases/core/rollbacks.ts';
import { SERVICE_REQUESTS } from '../../reconcile/core/requests.ts';
import { stopOf } from '../../rollouts/core/stops.ts';
import {
  applyApplication,
  deleteApplication,
  findRollbackVersion,
  rollbackApplication,
} from './application-requests.ts';
import { checkMembers, findUnlisted } from './check-members.ts';
import { idOfMember, isServiceMember } from './member-requests.ts';
import { isRemoved } from './members.ts';
import { APPLICATION_KIND, historyOf, readMembers } from './records.ts';
import { storeSitePatches } from './site-conversions.ts';
import { isOfParent } from './site-history.ts';

const { applyService } = SERVICE_REQUESTS;
const { applyResource } = RESOURCE_REQUESTS;

const needs = ({ name }: { readonly name: string }): RequiredPermission[] => [
  ['services.write', scopeOfName(name)],
];
const common = { since: 1, needs, quota: null, createsIn: null };

export const APPLICATION_REQUESTS = {
  applyApplication: {
    since: ({ members }) => Math.max(1, ...members.map(sinceOfMember)),
    needs: (request) => [...needs(request), ...request.members.flatMap(needsOfMember)],
    refuseSender: (state, sender, { members, name }) =>
      refuseLacking(sender, findUnlisted(state, name, members)),
    withSpecs: (request, convert) => ({
      ...request,
      members: request.members.map((one) =>
        isServiceMember(one) ? applyService.withSpecs(one, convert) : one,
      ),
    }),
    audit: auditMembers,
    // This includes the quota, which counts the members together.
    refuse: (state, { members, name }) => checkMembers(state, name, members),
    quota: null,
    createsIn: ({ name }) => [namespaceOf(name)],
    apply: applyApplication,
  },
  rollbackApplication: {
    ...common,
    refuseSender(state, sender, request) {
      const target = findRollbackVersion(state, request);
      const members = readMembers(target);
      if (!target) return null;
      return refuseLacking(sender, [...members, ...findUnlisted(state, request.name, members)]);
    },
    audit: (request) => ({ ...auditMembers(request), action: 'rollback' }),
    apply: rollbackApplication,
  },
  deleteApplication: {
    ...common,
    refuseSender: (state, sender, { name }) => refuseLacking(sender, findUnlisted(state, name, [])),
    audit: auditAs('application', 'delete'),
    apply: deleteApplication,
  },
  // The audit trail has the change of the Site or ValueSet that caused it.
  storeSitePatches: {
    ...common,
    needs: needsSystemWrite,
    audit: notAudited,
    apply: storeSitePatches,
  },
  restartApplication: {
    ...common,
    audit: auditAs('application', 'restart'),
    refuse: refuseIfOverBudget,
    apply: applyToAll,
  },
  stopApplication: { ...common, audit: auditAs('application', 'stop'), apply: applyToAll },
  startApplication: { ...common, audit: auditAs('application', 'start'), apply: applyToAll },
} satisfies RequestDefinitions<ApplicationRequest>;

function sinceOfMember(member: MemberRequest): number {
  return isServiceMember(member) ? applyService.since(member) : applyResource.since(member);
}

function needsOfMember(member: MemberRequest): readonly RequiredPermission[] {
  return isServiceMember(member) ? applyService.needs(member) : applyResource.needs(member);
}

function refuseLacking(
  sender: Principal,
  members: readonly MemberRequest[],
): RequestRefusal | null {
  const [lacking] = members.flatMap(needsOfMember).find((one) => !isAllowed(sender, ...one)) ?? [];
  if (lacking === undefined) return null;
  return { code: 'forbidden', what: `${sender.name} lacks the permission ${lacking}`, details: [] };
}

/** Records the changes of all members, as their own requests would. */
function auditMembers({ name }: { readonly name: string }): AuditedAction {
  const read = (state: OrchestratorState) => {
    const members = readMembers(historyOf(state, name).at(-1)).map((member) => {
      const audit = isServiceMember(member)
        ? applyService.audit(member)
        : applyResource.audit(member);
      return [idOfMember(member).toLowerCase(), audit.read?.(state)];
    });
    const { commit } = historyOf(state, name).at(-1) ?? {};
    return {
      // A record lists only its first fields, and this key sorts before all members.
      application: { commit: commit && describeCommit(commit) },
      labels: state.resource(APPLICATION_KIND, name)?.labels,
      ...Object.fromEntries(members),
    };
  };
  return { subject: `application/${name}`, read };
}

const OF_SERVICE = {
  restartApplication: 'restartService',
  stopApplication: 'stopService',
  startApplication: 'startService',
} as const;

type RequestForAll = Extract<ApplicationRequest, { type: keyof typeof OF_SERVICE }>;

function findServiceRequests(state: OrchestratorState, { name, type }: RequestForAll) {
  return state
    .servicesOfApplication(name)
    .filter((service) => type !== 'restartApplication' || !stopOf(service))
    .filter((service) => type === 'stopApplication' || !isRemoved(service) || stopOf(service))
    .map(({ key }) => ({ type: OF_SERVICE[type], name: key }));
}

function applyToAll(
  state: OrchestratorState,
  request: RequestForAll,
  changes: Changes,
  atMs: number,
): RequestResult {
  const { name } = request;
  if (!state.resource(APPLICATION_KIND, name))
    return refuseRequest('not_found', `application ${name}`);
  const requests = findServiceRequests(state, request);
  if (requests.length === 0 && state.servicesOfApplication(name).some(stopOf))
    return refuseRequest('conflict', `application ${name} is stopped; use tendril start`);
  // The cast is safe: the three requests differ only in their type, which selects the handler.
  const results = requests.map((one) =>
    SERVICE_REQUESTS[one.type].apply(state, one as never, changes, atMs),
  );
  const isChanged = results.some((result) => result.ok && result.value.effect !== 'unchanged');
  return ok({ effect: isChanged ? 'changed' : 'unchanged', name });
}

/** The requests for single resources whose host access the sender of `request` needs (ADR 0018). */
export function findEquivalentRequests(
  state: OrchestratorState,
  request: Exclude<ApplicationRequest, { type: 'deleteApplication' | 'storeSitePatches' }>,
): readonly (ClientRequest | ServiceReturn)[] {
  if (request.type === 'applyApplication') return request.members;
  if (request.type !== 'rollbackApplication') return findServiceRequests(state, request);
  if (!isOfParent(request.name)) return readMembers(findRollbackVersion(state, request));
  return findServiceReturns(state, `application/${request.name}`, request.to);
}
