/**
 * Keeps services that share a host folder on one child (ADR 0030).
 *
 * Invariant:
 *  - volumes/follow-host-folders: An instance without data of its own goes to a child where its
 *    host folders have been written. If there is none yet, it joins the services that share a
 *    folder or a volume with it.
 */

import { ok, type Result, refused } from '../../core/base/result.ts';
import {
  hostFoldersOf,
  overlaps,
  sharesFolder,
  writableFoldersOf,
} from '../../core/model/spec/host-folders.ts';
import type { ServiceSpec } from '../../core/model/spec/service.ts';
import { findCommonVolumes, hasState, isShared } from '../../core/model/spec/volume.ts';
import type { RefusalView } from '../../core/model/views/views.ts';
import type { InstanceRecord, ServiceRecord } from '../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../core/orchestrator/state/state.ts';
import {
  isColocated,
  type StateContext,
  someSiblingOn,
} from '../../services/applications/core/members.ts';
import { isConfirmed } from './data-table.ts';
import {
  type GivenPlace,
  hasRecordAt,
  hasVolumes,
  ownerOf,
  ownerOfService,
  WAITS_FOR_VOLUMES,
} from './volumes.ts';

/** The children where an instance may run. Empty means any child. */
export interface FolderHomes {
  readonly children: readonly string[];
  /** Describes the data on these children, such as `the folder /srv/shop`. */
  readonly what: string;
}

interface FolderQuery {
  readonly id: string;
  readonly service: string;
  readonly spec: ServiceSpec;
  /** The placements of this round. */
  readonly given: readonly GivenPlace[];
  /**
   * Whether the service's placement allows the child. Folders on other children are ignored,
   * because they hold unrelated data.
   */
  readonly isEligible: (child: string) => boolean;
}

/**
 * Finds the children that hold the instance's host folders (volumes/follow-host-folders). Refuses
 * if the folders have been written on different children.
 */
export function findFolderHomes(
  state: OrchestratorState,
  query: FolderQuery,
): Result<FolderHomes, readonly RefusalView[]> {
  const folders = hostFoldersOf(query.spec);
  if (!mayShareData(query.spec)) return ok({ children: [], what: '' });
  const taken = hasState(query.spec) ? childrenOfReplicas(state, query) : new Set();
  const isOpen = (child: string) => !taken.has(child) && query.isEligible(child);
  const writes = [
    ...state.volumes.all().filter(isConfirmed),
    ...query.given.map(({ child, spec }) => ({ child, folders: writableFoldersOf(spec) })),
  ];
  const written = folders.flatMap(({ path }) => {
    const there = writes.filter(({ folders }) => folders?.some((one) => overlaps(one, path)));
    const children = [...new Set(there.map(({ child }) => child))].filter(isOpen);
    return children.length > 0 ? { path, children } : [];
  });
  const [first] = written;
  if (!first) {
    const children = childrenOfSharers(state, query).filter(isOpen);
    const data = folders.length > 0 ? 'folder' : 'volume';
    return ok({ children, what: `a service that shares a ${data} with it` });
  }
  const lackingAt = (child: string) => written.find(({ children }) => !children.includes(child));
  const children = first.children.filter((child) => !lackingAt(child));
  const what = `the folder ${first.path}`;
  if (children.length > 0) return ok({ children, what });
  return refused(
    first.children.map((child) => {
      const { children = [], path } = lackingAt(child) ?? {};
      const detail = `has ${what}, but ${path} is on ${children[0]}; choose one in spec.placement`;
      return { child, kind: WAITS_FOR_VOLUMES, detail };
    }),
  );
}

/**
 * Returns the children that run the service's other stateful replicas. Such replicas never share a
 * node, so a new replica must not wait for these children.
 */
function childrenOfReplicas(state: OrchestratorState, query: FolderQuery): Set<string | null> {
  const owner = ownerOf(state, query);
  const others = state
    .instancesOf(query.service)
    .filter(({ id, leaving }) => id !== query.id && leaving === null)
    .filter((one) => hasVolumes(state, one));
  const placed = [...others, ...query.given.filter((one) => one.owner === owner)];
  return new Set(placed.map(({ child }) => child));
}

function mayShareData(spec: ServiceSpec): boolean {
  return hostFoldersOf(spec).length > 0 || spec.volumes.some(isShared);
}

/**
 * Returns the children that run services sharing a folder or a volume with this one. Sharing is
 * transitive: a backup service that reads the folders of two databases ties them together. A
 * `per-node` service runs everywhere, so it ties nothing.
 */
function childrenOfSharers(state: OrchestratorState, query: FolderQuery): string[] {
  const own = state.services.get(query.service);
  const others = new Map<ServiceRecord, ServiceSpec>();
  for (const service of state.services.values()) {
    const spec = service.specs.get(service.generation);
    if (!spec || spec.replicas === 'per-node' || !mayShareData(spec)) continue;
    if (!service.deleting && own && service !== own) others.set(service, spec);
  }
  const group = [{ service: ownerOf(state, query), spec: query.spec }];
  const children = new Set<string>();
  for (const member of group)
    for (const [service, spec] of others) {
      const name = ownerOfService(service);
      const common = findCommonVolumes(
        { service: member.service, volumes: member.spec.volumes },
        { service: name, volumes: spec.volumes },
      );
      if (common.length === 0 && !sharesFolder(member.spec, spec)) continue;
      others.delete(service);
      group.push({ service: name, spec });
      for (const { child, leaving } of state.instancesOf(service.key))
        if (child !== null && leaving === null) children.add(child);
      for (const one of query.given) if (one.service === service.key) children.add(one.child);
    }
  return [...children];
}

/**
 * Whether an instance cannot leave its child: it or its application has data there, or it reads
 * another service's.
 */
export function isBoundToData(state: OrchestratorState, instance: InstanceRecord): boolean {
  const { child } = instance;
  if (child === null) return false;
  if (usesDataOfChild(state, instance)) return true;
  const service = isColocated(state.specOf(instance)) && state.services.get(instance.service);
  return !!service && someSiblingOn({ state }, service, child, bindsApplication);
}

function bindsApplication({ state }: StateContext, instance: InstanceRecord): boolean {
  return isColocated(state.specOf(instance)) && usesDataOfChild(state, instance);
}

function usesDataOfChild(state: OrchestratorState, instance: InstanceRecord): boolean {
  if (hasVolumes(state, instance)) return true;
  return hostFoldersOf(state.specOf(instance)).some(({ path }) =>
    state.volumes
      .allAt(instance.child ?? '')
      .some((record) => isConfirmed(record) && record.folders?.some((one) => overlaps(one, path))),
  );
}

/**
 * Whether the instance belongs to a service from a backup and has no data at its child. An update
 * that the restore has undone may have left data at another child, so a successor cannot simply
 * take this instance's place (volumes/no-silent-replacement).
 */
export function isRestoredWithoutData(state: OrchestratorState, instance: InstanceRecord): boolean {
  if (state.services.get(instance.service)?.restoredGeneration === undefined) return false;
  if (hasRecordAt(state, instance)) return false;
  return hasVolumes(state, instance) || !isBoundToData(state, instance);
}
