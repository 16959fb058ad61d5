/**
 * Protects applications from each other, and from requests for single resources.
 *
 * Invariant:
 *  - applications/own-members-only: Only an application's requests change or delete its members,
 *    and they take no resource or retained volume that belongs to something else.
 */

import { shortName } from '../../../core/base/namespaces.ts';
import type { MemberRequest } from '../../../core/model/application-requests.ts';
import type { Labels } from '../../../core/model/labels.ts';
import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import { APPLICATION_LABEL, applicationIn } from '../../../core/model/spec/membership.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import {
  fullVolumeName,
  isHostFolders,
  keepsImageVolumes,
  possibleVolumesOf,
} from '../../../core/model/spec/volume.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { describeMember, kindOfMember } from './member-requests.ts';

/** Refuses a request for a single resource that is, or claims to be, a member. */
export function refuseMemberRequest(
  state: OrchestratorState,
  request: ClientRequest,
): RequestRefusal | null {
  switch (request.type) {
    case 'applyService':
    case 'deleteService':
    case 'rollbackService':
      return refuseSingle(state, 'Service', request);
    case 'applyResource':
    case 'deleteResource':
      return refuseSingle(state, request.kind, request);
    default:
      return null;
  }
}

function refuseSingle(
  state: OrchestratorState,
  kind: string,
  { labels = {}, name }: { readonly name: string; readonly labels?: Labels },
): RequestRefusal | null {
  const { application } = findOwner(state, kind, name) ?? {};
  if (application !== undefined)
    return refusalOf(`${kind.toLowerCase()} ${name} belongs to application ${application}`);
  if (applicationIn(labels) === undefined) return null;
  return refusalOf(`only members of an application have the label ${APPLICATION_LABEL}`);
}

/** Refuses a member whose name or data belongs to something other than the application. */
export function refuseForeignMember(
  state: OrchestratorState,
  name: string,
  member: MemberRequest,
): RequestRefusal | null {
  const own = shortName(name);
  const owner = findOwner(state, kindOfMember(member), member.name);
  if (owner && owner.application !== own) {
    const belongs = owner.application ? `application ${owner.application}` : 'no application';
    return refusalOf(`${describeMember(member)} belongs to ${belongs}, not to application ${own}`);
  }
  if (member.type !== 'applyService') return null;
  const foreign = describeForeignVolume(state, member.name, member.spec, own);
  return foreign === null ? null : refusalOf(foreign);
}

/** Returns undefined if the resource does not exist. */
function findOwner(state: OrchestratorState, kind: string, name: string) {
  if (kind !== 'Service') {
    const record = state.resource(kind, name);
    return record && { application: applicationIn(record.labels) };
  }
  const service = state.services.get(name);
  if (!service || service.deleting) return undefined;
  return { application: service.specs.get(service.generation)?.application?.name };
}

function refusalOf(what: string): RequestRefusal {
  return { code: 'other_application', what, details: [] };
}

function describeForeignVolume(
  state: OrchestratorState,
  service: string,
  spec: ServiceSpec,
  application: string,
): string | null {
  // A container also takes over a volume of another name, if its image has a `VOLUME` at that path.
  const unnamed = keepsImageVolumes(spec) ? state.volumes.of(service) : [];
  const named = spec.volumes.flatMap((one) => state.volumes.named(fullVolumeName(service, one)));
  const foreign = [...unnamed, ...named].find(
    ({ binding, leftBy = application, name }) =>
      leftBy !== application && binding !== 'none' && !isHostFolders(name),
  );
  return foreign
    ? `volume ${foreign.name} has data of application ${foreign.leftBy}, not of application ${application}`
    : null;
}

/** Records which application owns the data in the volumes of a deleted service. */
export function retainVolumes(state: OrchestratorState, { key, labels }: ServiceRecord): void {
  const application = applicationIn(labels);
  if (application === undefined) return;
  for (const record of state.volumes.of(key)) if (!record.users) record.leftBy ??= application;
}

/** Transfers ownership of the retained volumes named in an accepted spec to its service. */
export function takeVolumes(state: OrchestratorState, service: string, spec: ServiceSpec): void {
  for (const volume of possibleVolumesOf(spec))
    for (const record of state.volumes.named(fullVolumeName(service, volume)))
      record.leftBy = undefined;
}
