/**
 * Protects Compose projects from each other (ADR 0056). Names are shared within a namespace, so two
 * files that both have a `db` would otherwise overwrite each other's service and data.
 *
 * Invariant:
 *  - reconcile/isolated-projects: A request of a project changes or deletes only resources of that
 *    project, and takes no config, secret or retained volume of another one.
 */

import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import { projectOf } from '../../../core/model/spec/project.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import {
  HOST_FOLDERS,
  keepsImageVolumes,
  ownerOfVolume,
  possibleVolumesOf,
} from '../../../core/model/spec/volume.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { resourcesUsedBy } from './contents.ts';
import { findOwnService } from './services.ts';

/**
 * Enforces reconcile/isolated-projects. Returns null if the request has no project or stays within
 * it.
 */
export function findProjectConflict(
  state: OrchestratorState,
  request: ClientRequest,
): RequestRefusal | null {
  const what = describeConflict(state, request);
  return what === null ? null : { code: 'other_project', what, details: [] };
}

function describeConflict(state: OrchestratorState, request: ClientRequest): string | null {
  switch (request.type) {
    case 'applyService': {
      const { labels, name, spec } = request;
      const project = projectOf(labels);
      if (project === undefined) return null;
      return (
        describeOwner(state, 'Service', name, project) ??
        describeForeignContents(state, spec, project) ??
        describeForeignVolume(state, name, spec, project)
      );
    }
    case 'applyResource':
      return describeOwner(state, request.kind, request.name, projectOf(request.labels));
    case 'deleteService':
      return describeOwner(state, 'Service', request.name, request.project);
    case 'deleteResource':
      return describeOwner(state, request.kind, request.name, request.project);
    default:
      return null;
  }
}

/**
 * Describes who owns the resource. Returns null if it does not exist or `project` may change it.
 */
function describeOwner(
  state: OrchestratorState,
  kind: string,
  name: string,
  project: string | undefined,
): string | null {
  if (project === undefined) return null;
  const record = kind === 'Service' ? findOwnService(state, name) : state.resource(kind, name);
  const owner = record && projectOf(record.labels);
  if (!record || owner === project) return null;
  const belongs = owner === undefined ? 'no project' : `project ${owner}`;
  return `${kind.toLowerCase()} ${name} belongs to ${belongs}, not to project ${project}`;
}

function describeForeignContents(
  state: OrchestratorState,
  spec: ServiceSpec,
  project: string,
): string | null {
  for (const used of resourcesUsedBy(spec)) {
    const [kind = '', name = ''] = used.split('/');
    const hasProject = projectOf(state.resource(kind, name)?.labels ?? {}) !== undefined;
    const conflict = hasProject ? describeOwner(state, kind, name, project) : null;
    if (conflict !== null) return conflict;
  }
  return null;
}

function describeForeignVolume(
  state: OrchestratorState,
  service: string,
  spec: ServiceSpec,
  project: string,
): string | null {
  const leftOf = (owner: string) =>
    state.volumes.of(owner).flatMap(({ leftBy = [] }) => leftBy.map((one) => ({ ...one, owner })));
  const named = spec.volumes.flatMap((volume) =>
    leftOf(ownerOfVolume(service, volume)).filter(({ name }) => name === volume.name),
  );
  // A container also takes over a volume of another name, if its image has a `VOLUME` at that path.
  const unnamed = keepsImageVolumes(spec) ? leftOf(service) : [];
  const foreign = [...unnamed, ...named].find(
    (one) => one.project !== project && one.name !== HOST_FOLDERS,
  );
  return foreign
    ? `volume ${foreign.owner}/${foreign.name} has data of project ${foreign.project}, not of project ${project}`
    : null;
}

/** Records which project owns the data in the volumes of a deleted service. */
export function retainVolumes(state: OrchestratorState, { key, labels }: ServiceRecord): void {
  const project = projectOf(labels);
  if (project === undefined) return;
  for (const set of state.volumes.privateOf(key)) {
    const { leftBy = [], names } = set;
    const own = names.filter((name) => !leftBy.some((one) => one.name === name));
    set.leftBy = [...leftBy, ...own.map((name) => ({ name, project }))];
  }
}

/** Transfers ownership of the retained volumes named in an accepted spec to its service. */
export function takeVolumes(state: OrchestratorState, service: string, spec: ServiceSpec): void {
  for (const volume of possibleVolumesOf(spec))
    for (const set of state.volumes.of(ownerOfVolume(service, volume)))
      set.leftBy &&= set.leftBy.filter(({ name }) => name !== volume.name);
}
