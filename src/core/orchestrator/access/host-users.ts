/** Compares the host access of programs with what their namespaces allow and require. */

import {
  beyondAllowance,
  describeHostAccess,
  findUnmetRequirements,
  HOST_PERMISSIONS,
  type HostUser,
  hostAccessOf,
} from '../../access/host-access.ts';
import type { Permission } from '../../access/permissions.ts';
import type { Scope } from '../../access/principal.ts';
import { scopeOfName } from '../../access/scopes.ts';
import { limits } from '../../base/limits/limits.ts';
import type { RequestRefusal } from '../../model/requests.ts';
import type { ServiceSpec } from '../../model/spec/service.ts';
import type { OrchestratorState } from '../state/state.ts';
import { accessIndexOf } from './access-state.ts';

export function ofSpec(service: string, spec: ServiceSpec): HostUser {
  return {
    subject: `service ${service}`,
    scope: scopeOfName(service),
    access: hostAccessOf(spec),
    specs: [spec],
  };
}

/** Returns a refusal for the first program that needs a permission which the sender lacks. */
export function refuseUsers(
  state: OrchestratorState,
  sender: string,
  isPermitted: (permission: Permission, scope: Scope) => boolean,
  users: readonly HostUser[],
): RequestRefusal | null {
  for (const user of users) {
    const { access, scope, subject } = user;
    const unmet = refuseUnmet(state, user, isPermitted('host.privileged', scope));
    if (unmet) return unmet;
    const lacking = beyondAllowance(access, accessIndexOf(state).allowanceOf(scope)).filter(
      ({ kind }) => !isPermitted(HOST_PERMISSIONS[kind], scope),
    );
    if (lacking.length === 0) continue;
    const details = lacking.slice(0, limits.errorDetails).map((one) => ({
      field: '',
      message: `${describeHostAccess(one)} needs ${HOST_PERMISSIONS[one.kind]}, or allow.${one.kind} in the namespace`,
    }));
    const what = `${subject} requests host access that ${sender} may not grant`;
    return { code: 'forbidden', what, details };
  }
  return null;
}

function refuseUnmet(
  state: OrchestratorState,
  { isNew, scope, specs, subject }: HostUser,
  isPrivileged: boolean,
): RequestRefusal | null {
  const details = accessIndexOf(state)
    .requirementsOf(scope)
    .filter(({ level }) => !isPrivileged || (isNew && level === scope.level))
    .flatMap((entry) => specs.flatMap((spec) => findUnmetRequirements(spec, entry.require)))
    .slice(0, limits.errorDetails)
    .map((message) => ({ field: '', message }));
  const what = `${subject} does not meet the requirements of namespace ${scope.namespace}`;
  return details.length > 0 ? { code: 'forbidden', what, details } : null;
}
