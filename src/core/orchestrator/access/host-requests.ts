/**
 * Decides who may use host access (ADR 0018).
 *
 *  - host-access/allowed-or-permitted: A request starts, changes or enters a program only if its
 *    namespace allows all host access of that program, or if the sender has the permissions for the
 *    rest.
 *  - host-access/stopping-is-allowed: Stopping and deleting a program need no such permission.
 *    Reducing an allowance stops no program.
 *  - host-access/source-can-reapply: As an exception, replacing or deleting an application needs
 *    its host access if a source with more rights can apply it again. The sender could otherwise
 *    change its secrets in between (ADR 0018).
 *  - host-access/meets-requirements: No request declares a program that breaks the requirements of
 *    its namespace. Only a sender with `host.privileged` can start, change or enter an older one.
 */

import type { ServiceReturn } from '../../../releases/core/rollbacks.ts';
import { findServiceReturns } from '../../../releases/core/rollbacks.ts';
import {
  historyOf,
  isSameResource,
  readMembers,
} from '../../../services/applications/core/records.ts';
import { findEquivalentRequests } from '../../../services/applications/core/requests.ts';
import { replicasAfter } from '../../../services/reconcile/core/service-requests.ts';
import { stopOf } from '../../../services/rollouts/core/stops.ts';
import { findMoveGroup } from '../../../services/volume-moves/core/group.ts';
import { findStartingRequests } from '../../../services/waves/core/requests.ts';
import {
  HOST_PERMISSIONS,
  type HostUser,
  hostAccessIn,
  hostAccessOf,
  NODE_ACTION,
} from '../../access/host-access.ts';
import type { Permission } from '../../access/permissions.ts';
import { isAllowed, type Principal, type Scope } from '../../access/principal.ts';
import { scopeOfInstance, scopeOfName } from '../../access/scopes.ts';
import { must } from '../../base/assert.ts';
import type { ConfigSpec } from '../../kinds/config/schema.ts';
import type { NamespaceSpec } from '../../kinds/namespace/schema.ts';
import { CONTENT_KINDS } from '../../kinds/references.ts';
import { RULES } from '../../kinds/rules.ts';
import type { SealedSecretSpec } from '../../kinds/secret/schema.ts';
import type { ClientRequest, RequestRefusal } from '../../model/requests.ts';
import { isForEachPlace, replicasOf } from '../../model/spec/replica-count.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { RequestOf } from '../requests/request-handler.ts';
import { definitionOf } from '../requests/requests.ts';
import type { ResourceRecord, ServiceRecord } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import { accessIndexOf } from './access-state.ts';
import { ofSpec, refuseUsers } from './host-users.ts';
import { asEarlier, findFallbacks, findReaders, findRestorableMembers } from './live-versions.ts';

const ALL_HOST_PERMISSIONS = [...new Set(Object.values(HOST_PERMISSIONS))];

/**
 * Returns a refusal if the request involves host access that neither the namespace's allowance nor
 * the sender's permissions cover, and null otherwise.
 */
export function refuseHostAccess(
  state: OrchestratorState,
  principal: Principal,
  request: ClientRequest,
): RequestRefusal | null {
  const hasAll = listHostPermissions(principal).length === ALL_HOST_PERMISSIONS.length;
  if (hasAll && !accessIndexOf(state).hasRequirements) return null;
  const isPermitted = (one: Permission, scope: Scope) => isAllowed(principal, one, scope);
  return refuseUsers(state, principal.name, isPermitted, [
    ...hostUsersOf(state, request),
    ...ofReaders(state, new Set(contentsChangedBy(state, request))),
    ...ofSourceApplication(state, principal, request),
  ]);
}

/**
 * Like `refuseHostAccess`, for running a command in an instance or copying files to or from it.
 * `permitted` lists the host permissions that the user has in the instance's namespace.
 */
export function refuseEntry(
  state: OrchestratorState,
  user: { readonly name: string; readonly permitted: readonly string[] },
  instance: string,
): RequestRefusal | null {
  const isPermitted = (permission: Permission) => user.permitted.includes(permission);
  return refuseUsers(state, user.name, isPermitted, ofInstance(state, instance));
}

/** Lists the principal's host permissions in the scope. */
export function listHostPermissions(principal: Principal, scope?: Scope): Permission[] {
  return ALL_HOST_PERMISSIONS.filter((permission) => isAllowed(principal, permission, scope));
}

function hostUsersOf(
  state: OrchestratorState,
  request: ClientRequest | ServiceReturn,
): readonly HostUser[] {
  switch (request.type) {
    case 'applyService':
      return [{ ...ofSpec(request.name, request.spec), isNew: true }, ...ofWidened(state, request)];
    case 'scaleService':
    case 'restartService':
    case 'startService': {
      const service = state.services.get(request.name);
      return service ? ofRelease(service, request) : [];
    }
    case 'rollbackService':
      return findServiceReturns(state, `service/${request.name}`, request.to).map(
        ({ name, spec }) => ofSpec(name, spec),
      );
    case 'serviceReturn':
      return [ofSpec(request.name, request.spec)];
    case 'applyApplication':
      return findEquivalentRequests(state, request).flatMap((one) => hostUsersOf(state, one));
    case 'rollbackApplication':
    case 'restartApplication':
    case 'startApplication':
      return findEquivalentRequests(state, request)
        .flatMap((one) => hostUsersOf(state, one))
        .map((user) => ({ ...user, isNew: false }));
    case 'steerRollout':
    case 'pinSite':
    case 'unpinSite':
      return findStartingRequests(state, request).flatMap((one) => hostUsersOf(state, one));
    case 'migrateInstance':
      return ofMigration(state, request.instance);
    case 'applyResource':
      return ofResource(state, request);
    default:
      return definitionOf(request).hostUsers?.(state, request) ?? [];
  }
}

function ofService({ generation, key, specs }: ServiceRecord): HostUser {
  return ofSpec(key, must(specs.get(generation), 'present spec'));
}

/** A higher count or wider sharing also applies to the version that a failure restores. */
function ofWidened(
  state: OrchestratorState,
  { name, spec }: RequestOf<'applyService'>,
): HostUser[] {
  const service = state.services.get(name);
  if (!service) return [];
  const { sharedWith = [] } = must(service.specs.get(service.generation), 'present spec');
  if (spec.sharedWith?.some((one) => !sharedWith.includes(one))) return findFallbacks(service);
  // See `replicasAfterRollback`.
  const countAfterFailure = (earlier: ServiceSpec) =>
    isForEachPlace(spec) || spec.autoscale ? replicasOf(earlier) : replicasAfter(service, spec);
  // A service that scales itself raises its count without a request, and a later version keeps it.
  const isWider = (earlier: ServiceSpec) =>
    countAfterFailure(earlier) > service.replicas ||
    maximumOf(spec) > Math.max(service.replicas, maximumOf(earlier));
  return findFallbacks(service).filter(({ specs }) =>
    specs.some((one) => !isForEachPlace(one) && isWider(one)),
  );
}

/** The count to which the service can scale itself, or 0 if it cannot. */
function maximumOf({ autoscale, selfOrganising }: ServiceSpec): number {
  return (autoscale ?? selfOrganising)?.max ?? 0;
}

/** host-access/source-can-reapply */
function ofSourceApplication(
  state: OrchestratorState,
  sender: Principal,
  request: ClientRequest | ServiceReturn,
): HostUser[] {
  switch (request.type) {
    case 'steerRollout':
      return findStartingRequests(state, request).flatMap((one) =>
        ofSourceApplication(state, sender, one),
      );
    case 'applyApplication':
    case 'rollbackApplication':
    case 'deleteApplication': {
      const scope = scopeOfName(request.name);
      const hasMoreRights = state.queries
        .flatMap((feature) => feature.sourceUserOf?.(state, request.name) ?? [])
        .map((name) => accessIndexOf(state).principalOf({ name, level: 0 }))
        .flatMap((user) => listHostPermissions(user, scope))
        .some((permission) => !isAllowed(sender, permission, scope));
      return (hasMoreRights ? readMembers(historyOf(state, request.name).at(-1)) : [])
        .flatMap((member) => hostUsersOf(state, member))
        .filter(({ isNew }) => isNew)
        .map((user) => ({
          ...user,
          subject: `${user.subject}, which a Git source can apply again,`,
          isNew: false,
        }));
    }
    default:
      return [];
  }
}

function ofRelease(
  service: ServiceRecord,
  request: RequestOf<'scaleService' | 'restartService' | 'startService'>,
): HostUser[] {
  // Scaling down starts nothing, so it needs no permission for host access
  // (host-access/stopping-is-allowed).
  if (request.type === 'scaleService' && request.replicas <= service.replicas) return [];
  // Rollout commands count as a start too, but do not end a stop.
  const outlastsFailure =
    request.type === 'scaleService' || (request.type === 'startService' && stopOf(service));
  return [ofService(service), ...(outlastsFailure ? findFallbacks(service) : [])];
}

/**
 * Returns the host access of an instance. It uses the instance's own spec, because the instance may
 * still run an earlier version of its service.
 */
function ofInstance(state: OrchestratorState, id: string): HostUser[] {
  const instance = state.instances.get(id);
  return instance ? [ofInstanceSpecs(id, [state.specOf(instance)])] : [];
}

function ofInstanceSpecs(id: string, specs: readonly ServiceSpec[]): HostUser {
  const access = specs.flatMap(hostAccessOf);
  return { subject: `instance ${id}`, scope: scopeOfInstance(id), access, specs };
}

/** An instance takes along its application, and the services that share its data. */
function ofMigration(state: OrchestratorState, id: string): HostUser[] {
  const instance = state.instances.get(id);
  if (!instance?.child) return ofInstance(state, id);
  const specs = findMoveGroup(state, instance)
    .members.filter(
      (one) => scopeOfInstance(one.instance.id).namespace === scopeOfInstance(id).namespace,
    )
    .map(({ spec }) => spec);
  return [ofInstanceSpecs(id, specs)];
}

/**
 * Returns the host access that applying a resource involves. The casts are safe, because the spec
 * was parsed with the schema of its kind.
 */
function ofResource(
  state: OrchestratorState,
  request: RequestOf<'applyResource'>,
): readonly HostUser[] {
  const { kind, name, spec } = request;
  const subject = `${kind.toLowerCase()} ${name}`;
  switch (kind) {
    case 'Namespace': {
      const access = hostAccessIn((spec as NamespaceSpec).allow ?? {});
      return [{ subject, scope: { namespace: name, level: 0 }, access, specs: [] }];
    }
    case 'Config':
    case 'Secret': {
      const access = (spec as Partial<ConfigSpec>).nodes ? [NODE_ACTION] : [];
      return [{ subject, scope: scopeOfName(name), access, specs: [] }];
    }
    default:
      return RULES.get(kind)?.hostUsers?.(state, request) ?? [];
  }
}

/** The configs, secrets and artifacts whose contents the request may change, as `Config/web`. */
function contentsChangedBy(
  state: OrchestratorState,
  request: ClientRequest | ServiceReturn,
): string[] {
  switch (request.type) {
    case 'applyApplication':
    case 'rollbackApplication':
      return findEquivalentRequests(state, request).flatMap((one) => contentsChangedBy(state, one));
    case 'steerRollout':
    case 'pinSite':
      return findStartingRequests(state, request).flatMap((one) => contentsChangedBy(state, one));
    case 'applyResource': {
      const present = state.resource(request.kind, request.name);
      return isSameResource(request, present) ? [] : contentsProvidedBy(request);
    }
    case 'deleteResource':
      // A site falls back to another secret, whereas programs keep a deleted config or artifact.
      return request.kind === 'Secret'
        ? contentsProvidedBy(state.resource('Secret', request.name))
        : [];
    default:
      return [];
  }
}

/** Programs read the secret of a site under the name that it provides. */
function contentsProvidedBy(resource?: Pick<ResourceRecord, 'kind' | 'name' | 'spec'>): string[] {
  if (!resource || !CONTENT_KINDS.includes(resource.kind)) return [];
  const { provides = resource.name } = resource.spec as Partial<SealedSecretSpec>;
  return [`${resource.kind}/${provides}`];
}

/**
 * Returns the host access of the services and other programs that read the resources. Changing a
 * resource needs the same rights, because a variable or a file can make a program do anything.
 */
function ofReaders(state: OrchestratorState, resources: ReadonlySet<string>): HostUser[] {
  if (resources.size === 0) return [];
  const restorable = findRestorableMembers(state, resources)
    .flatMap((member) => hostUsersOf(state, member))
    .filter(({ isNew }) => isNew); // the member itself, and not the tasks that run after it
  return [...findReaders(state, resources), ...restorable.map(asEarlier)];
}
