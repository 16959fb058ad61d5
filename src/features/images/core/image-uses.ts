/**
 * Finds the images that the state of an orchestrator refers to.
 *
 *  - images/keep-rollback-images: The orchestrator that declares a service keeps the images of all
 *    its stored versions. A site keeps the images of the last two versions that have worked.
 */

import { DEFAULT_NAMESPACE, namespaceOf } from '../../../core/base/namespaces.ts';
import type { MemberRequest } from '../../../core/model/application-requests.ts';
import type { PlainSpec, ServiceSpec } from '../../../core/model/spec/service.ts';
import { patchedSpecsOf } from '../../../core/model/spec/site-table-schema.ts';
import { plainSpecsOf } from '../../../core/model/spec/variants.ts';
import { declaredPrograms, featureProgramsOn } from '../../../core/orchestrator/state/queries.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { entriesWithFiles, HistoryTable } from '../../../releases/core/history.ts';
import { isResourceMember } from '../../../services/applications/core/member-requests.ts';
import { readMembers } from '../../../services/applications/core/records.ts';
import { keptSpecsOf, neededSpecsOf } from '../../../services/rollouts/core/kept-specs.ts';
import { pathOfChild, specForChild } from '../../../services/values/core/child-specs.ts';
import { type DeclaredTask, workOf } from '../../tasks/core/task.ts';
import { TaskQueue } from '../../tasks/core/task-queue.ts';
import { type DownloadedImage, DownloadedImages } from './downloaded-images.ts';
import { formatImageId, type ImageId } from './image-table.ts';

export type ContainerProgram = Extract<PlainSpec, { runtime: 'container' }>;

export interface ImageUse extends ImageId {
  /** As written in the spec. */
  readonly name: string;
}

/** The containers that a spec can run, in all of its variants and at all sites. */
export function containersOf(spec: ServiceSpec): ContainerProgram[] {
  return patchedSpecsOf(spec)
    .flatMap(plainSpecsOf)
    .filter((plain) => plain.runtime === 'container');
}

export function imagesOf(
  spec: ServiceSpec,
  namespace = spec.namespace ?? DEFAULT_NAMESPACE,
): ImageUse[] {
  return containersOf(spec).flatMap(({ image: name, imageDigest: digest }) =>
    digest === undefined ? [] : { namespace, digest, name },
  );
}

/** The program of a Service or a Task. */
export function programOfMember(member: MemberRequest): ServiceSpec | undefined {
  if (!isResourceMember(member)) return member.spec;
  // The cast is safe, because the spec was parsed with the schema of its kind.
  return member.kind === 'Task' ? workOf(member.spec as DeclaredTask).program : undefined;
}

/** The names of the services and tasks that need each image, by `formatImageId`. */
export function findImageUsers(state: OrchestratorState): Map<string, Set<string>> {
  const users = new Map<string, Set<string>>();
  const add = (user: string, spec: ServiceSpec | undefined, namespace?: string) => {
    for (const id of spec ? imagesOf(spec, namespace).map(formatImageId) : [])
      users.set(id, (users.get(id) ?? new Set()).add(user));
  };
  for (const service of state.services.values())
    for (const spec of keptSpecsOf(state, service)) add(service.service, spec);
  for (const { name, spec } of declaredPrograms(state)) add(name, spec, namespaceOf(name));
  for (const { program } of state.part(TaskQueue).works()) add('a run', program);
  for (const { entries } of state.part(HistoryTable).bySubject.values())
    for (const member of new Set(entriesWithFiles(entries).flatMap(readMembers)))
      if (state.services.get(member.name)?.owner !== 'parent')
        add(member.name, programOfMember(member), namespaceOf(member.name));
  return users;
}

/** The images of the versions that run, are wanted, or are the target of an automatic rollback. */
export function findNeededImages(state: OrchestratorState): ImageId[] {
  return [...state.services.values()]
    .flatMap((service) => neededSpecsOf(state, service))
    .flatMap((spec) => imagesOf(spec));
}

export function findUsedDownloads(state: OrchestratorState): DownloadedImage[] {
  const { entries } = state.part(DownloadedImages);
  const users = entries.length > 0 ? findImageUsers(state) : undefined;
  return entries.filter((one) => users?.has(formatImageId(one)));
}

/**
 * The images that a child may download (child-access/read-assigned-only). Earlier versions count,
 * because the child may roll back to one, or name it as the base of a delta.
 */
export function findAssignedImages(
  state: OrchestratorState,
  child: string,
): (ImageUse & { readonly isOwn: boolean })[] {
  const keys = new Set(state.instancesOn(child).map(({ service }) => service));
  const services = [...keys].flatMap((key) => state.services.get(key) ?? []);
  const programs = [
    ...services.flatMap(({ owner, specs }) =>
      [...specs.values()].map((spec) => ({ spec, isOwn: owner === 'user' })),
    ),
    ...featureProgramsOn(state, child).map(({ scope, spec }) => ({
      spec,
      isOwn: scope.level === 0,
    })),
  ];
  const path = pathOfChild(state, child);
  return programs.flatMap(({ isOwn, spec }) =>
    imagesOf(specForChild(spec, path)).map((image) => ({ ...image, isOwn })),
  );
}
