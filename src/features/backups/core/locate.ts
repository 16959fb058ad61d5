/** Finds the application that a name stands for, and the children that have its data. */

import { splitLevel } from '../../../core/base/ids.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { HOST_FOLDERS, ownerInCluster } from '../../../core/model/spec/volume.ts';
import { dedicationOf } from '../../../core/orchestrator/children/dedication.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { admits, ownNamespaceOf } from '../../../core/placement/dedication.ts';
import {
  applicationOfUser,
  type DataUser,
  foldersOfApplication,
  foldersWrittenBy,
} from '../../../data/core/application-data.ts';
import { listFormerNames } from '../../../data/core/known-data.ts';
import { ownerOfService } from '../../../data/core/volumes.ts';
import { backupLimits } from './limits.ts';
import type { DataLayout } from './node-calls.ts';

/** In a deeper tree, a user at a site has to add the level to a name, as in `shop.4`. */
const SEARCHED_LEVELS = 4;

export interface DataMember extends DataUser {
  readonly service: ServiceRecord;
}

export interface LocatedData {
  readonly layout: DataLayout;
  /** Empty if the application has been deleted. */
  readonly members: readonly DataMember[];
  /** The children that have its volumes or, if none has, its instances. */
  readonly holders: readonly string[];
}

export function listMembers(state: OrchestratorState): DataMember[] {
  return [...state.services.values()].flatMap((service) => {
    const spec = service.specs.get(service.generation);
    return spec ? { owner: ownerOfService(service), service, spec } : [];
  });
}

/** `name` is an application, one of its services, or one of its volumes. */
export function locateData(state: OrchestratorState, name: string): LocatedData {
  const [owner = ''] = name.split('/');
  const all = listMembers(state);
  const named =
    all.find((one) => foldersWrittenBy([one]).volumes.includes(name)) ??
    all.find((one) => one.owner === owner);
  const application = named ? applicationOfUser(named) : owner;
  const members = all.filter((one) => applicationOfUser(one) === application);
  const folders = foldersOfApplication(members);
  const own = [...folders.volumes, ...members.map((one) => `${one.owner}/${HOST_FOLDERS}`)];
  const isMeant = (volume: string) =>
    name === owner ? own.includes(volume) || volume.startsWith(`${owner}/`) : volume === name;
  const withVolumes = state.volumes
    .all()
    .filter((record) => isMeant(record.name) && state.children.has(record.child));
  const instances = members.flatMap(({ service }) => state.instancesOf(service.key));
  const holders = (withVolumes.length > 0 ? withVolumes : instances).flatMap(
    ({ child }) => child ?? [],
  );
  const hostVolumes = members
    .map((one) => ({
      name: `${one.owner}/${HOST_FOLDERS}`,
      folders: [...foldersWrittenBy([one]).hostFolders],
    }))
    .filter((one) => one.folders.length > 0);
  const formerNames = members
    .flatMap(({ service, spec }) => listFormerNames(state, service, spec))
    .filter(({ former, name }) => own.includes(name) && !own.includes(former))
    .slice(0, backupLimits.snapshotFolders);
  return {
    layout: {
      application,
      volumes: [...folders.volumes],
      hostFolders: [...folders.hostFolders],
      hostVolumes,
      ...(formerNames.length > 0 && { formerNames }),
    },
    members,
    holders: [...new Set(holders)].sort(),
  };
}

/** The name by which a child cluster knows an application or a volume. */
export function nameInCluster(name: string): string {
  return name.replace(/^[^/]+/, ownerInCluster);
}

/** What a user at a site may mean by `shop`: the site's own, or one from a level above. */
export function listMeanings(name: string): string[] {
  const names = [name];
  if (splitLevel(name.split('/')[0] ?? '').level > 0) return names;
  while (names.length < SEARCHED_LEVELS) names.push(nameInCluster(names.at(-1) ?? name));
  return names;
}

/** Chooses the child for a call. `on` is the user's choice, or empty. Throws a CodedError. */
export function chooseHolder(
  state: OrchestratorState,
  { holders, layout: { application }, members }: LocatedData,
  on: string,
): string {
  const [chosen = ''] = on.split('/');
  if (state.children.has(chosen)) return chosen;
  if (chosen !== '') throw new CodedError('not_found', `site or node ${chosen}`);
  // On a replacement box, the instances are not placed until their data is there.
  const isWaiting = holders.length === 0 && members.length > 0;
  const [only, ...others] = isWaiting ? state.children.keys() : holders;
  const { name } = splitLevel(application);
  if (only === undefined) throw new CodedError('not_found', `application or service ${name}`);
  if (others.length === 0) return only;
  const prefix = state.upstream ? `${state.name}/` : '';
  const choices = [only, ...others].slice(0, 10).map((child) => prefix + child);
  throw new CodedError('conflict', `choose the place of ${name} with --on: ${choices.join(', ')}`);
}

/**
 * Throws `conflict` unless the application may get new data on `child`. A copy beside one that is
 * in use would change nothing now, and could go live long after it has become outdated.
 */
export function requireUsablePlace(
  state: OrchestratorState,
  { holders, layout, members }: LocatedData,
  child: string,
  isOnline: (child: string) => boolean,
): void {
  const instances = members.flatMap(({ service }) => state.instancesOf(service.key));
  if (holders.includes(child) || instances.some((one) => one.child === child)) return;
  const dedication = dedicationOf(state, child);
  if (!members.every(({ service }) => admits(dedication, ownNamespaceOf(service.key))))
    throw new CodedError('conflict', `${child} is dedicated to another namespace`);
  const isInUse = (place: string | null) =>
    place !== null && isOnline(place) && !state.children.get(place)?.cordoned;
  const current = instances[0]?.child;
  if (!current || !instances.every((one) => isInUse(one.child))) return;
  const path = state.upstream ? `${state.name}/${current}` : current;
  throw new CodedError(
    'conflict',
    `${splitLevel(layout.application).name} runs on ${current}, not on ${child}; use --on ${path}, or cordon ${current} if ${child} is to replace it`,
  );
}

/** Whether one node at a time has the data, so that the snapshots of all nodes form one history. */
export function hasSingleCopy({ members }: Pick<LocatedData, 'members'>): boolean {
  return members.every(
    ({ service, spec }) => spec.replicas !== 'per-node' && service.replicas <= 1,
  );
}

/** The only own node that has the data or waits for it, whichever node has had it before. */
export function findOnlyNode(state: OrchestratorState, data: LocatedData): string | undefined {
  if (!hasSingleCopy(data)) return undefined;
  const isWaiting = data.holders.length === 0;
  const nodes = (isWaiting ? [...state.children.keys()] : data.holders).filter(
    (child) => state.children.get(child)?.record.kind === 'node',
  );
  return nodes.length === 1 ? nodes[0] : undefined;
}
