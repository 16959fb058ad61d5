/**
 * Converts a snapshot of data format 4 and the entries after it to today's state, without any I/O.
 * Today's `apply` replays the entries, and this file corrects what it does differently.
 */

import { Changes } from '../core/orchestrator/state/changes.ts';
import { decodeCommand } from '../core/orchestrator/state/commands.ts';
import type { Hash } from '../core/orchestrator/state/hash-chain.ts';
import { OrchestratorState } from '../core/orchestrator/state/state.ts';
import { listDataMounts } from '../data/core/application-data.ts';
import { readDeclaration } from '../data/core/backup-orders.ts';
import { hasId, keyOfData } from '../data/core/data-table.ts';
import { releaseRecord } from '../data/core/removed-children.ts';
import { ownerOfService } from '../data/core/volumes.ts';
import { ReplicaOrder } from './copy-order.ts';
import { convertData, type Format4Data } from './format-4-data.ts';
import { ReleaseReplay } from './format-4-releases.ts';

export function convertState(
  snapshot: Format4Data | null,
  entries: readonly string[],
  hash: Hash,
): OrchestratorState {
  const state = new OrchestratorState(hash);
  if (snapshot) state.restore({ ...snapshot, data: convertData(snapshot) });
  for (const instance of state.instances.values()) {
    // Format 4 has no verdicts of sites, so any version that it has released may have migrated.
    instance.migratedGeneration = Reflect.get(instance, 'releasedGeneration');
    Reflect.deleteProperty(instance, 'releasedGeneration');
  }
  const order = new ReplicaOrder(state, snapshot?.volumes ?? []);
  const releases = new ReleaseReplay(state);
  let lastMs = 0;
  for (const entry of entries) {
    const logged = decodeCommand(entry);
    order.entryApplied(releases.apply(logged));
    // Every removal of a child gave its data up, with or without `acceptsLoss`.
    for (const record of state.volumes.detached())
      releaseRecord(state, record, new Changes(undefined, undefined));
    lastMs = logged.atMs;
  }
  releases.finish(Math.max(lastMs, state.lastDatedMs ?? 0));
  splitHostFolders(state);
  order.renumber();
  declarePolicies(state);
  notePaths(state);
  // The replay, the original log and an earlier trial number the versions of a child's desired
  // state differently, and a group refuses a child that is ahead within its epoch
  // (orchestrator/never-send-older). In a new epoch, each child is sent its whole desired state.
  state.epoch &&= `${state.epoch}.${Math.trunc(lastMs).toString(36)}`;
  return state;
}

/** The backup policy was that of the current versions. */
function declarePolicies(state: OrchestratorState): void {
  for (const service of state.services.values()) {
    const { application } = service;
    const members = application ? state.servicesOfApplication(application) : [service];
    service.backup = readDeclaration(
      members.flatMap((member) => {
        const spec = member.deleting ? undefined : member.specs.get(member.generation);
        return spec ? { name: ownerOfService(member), spec } : [];
      }),
    );
  }
}

/** No node has reported where data is mounted, and none will while its service is stopped. */
function notePaths({ services, volumes }: OrchestratorState): void {
  for (const service of services.values()) {
    const spec = service.specs.get(service.generation);
    for (const mount of spec ? listDataMounts(ownerOfService(service), spec) : [])
      for (const record of volumes.named(mount.name))
        if (keyOfData(record) === keyOfData(mount) && !record.paths)
          volumes.update(record, { paths: [mount.path] });
  }
}

/**
 * A record stands for the first of its `folders`, and a node of protocol 1 reports the newest one
 * first. So a new mount has turned the reported record of one folder into that of another.
 */
function splitHostFolders({ volumes }: OrchestratorState): void {
  for (const record of volumes.all().filter(hasId)) {
    const { binding, child, createdAtMs, leftBy, name, owner, replica, stop } = record;
    const role = { binding, child, createdAtMs, leftBy, name, owner, replica, stop };
    for (const [at, path] of (record.folders ?? []).entries()) {
      const other = volumes
        .at(owner, child)
        .find((one) => one !== record && one.replica === replica && one.folders?.[0] === path);
      if (at === 0 && other && !hasId(other)) volumes.remove(other);
      if (at > 0 && !other) volumes.add({ ...role, folders: [path], state: 'present' });
    }
  }
}
