/**
 * The volumes that a task borrows from services (ADR 0046).
 *
 *  - tasks/own-scope-volumes: A task reaches only the volumes of its namespace and level.
 */
import type { Scope } from '../../../core/access/principal.ts';
import { fullName } from '../../../core/base/namespaces.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { isConfirmed } from '../../../data/core/data-table.ts';
import { accessOf, type DataAccess } from '../../../data/core/holds.ts';
import { ownerOf } from '../../../data/core/volumes.ts';
import { isNode } from '../../../services/connections/core/site-scope.ts';

/** The folders that a task mounts. Unlike a service, it keeps no `VOLUME`s of its image. */
export function accessOfTask({ level, namespace }: Scope, spec: ServiceSpec): DataAccess {
  const owner = fullName('task', namespace) + (level === 0 ? '' : `.${level}`);
  const { mounted, written } = accessOf({ owner, spec });
  const volumes = written.volumes.filter((one) => mounted.includes(one));
  return { mounted, written: { ...written, volumes } };
}

/**
 * Whether a task may use the volume at the child. A copy that a child merely claims to have does
 * not count, nor does one that was left on a node while the service uses another node's.
 */
export function hasVolumeAt(state: OrchestratorState, child: string, volume: string): boolean {
  const holders = state.volumes
    .named(volume)
    .flatMap((record) => (isConfirmed(record) && !record.isDeleting ? record.child : []));
  if (!holders.includes(child)) return false;
  const isInUseAt = (holder: string) =>
    state
      .instancesOn(holder)
      .filter(({ isStaging }) => !isStaging)
      .some((one) =>
        accessOf({ owner: ownerOf(state, one), spec: state.specOf(one) }).mounted.includes(volume),
      );
  if (!isNode(state, child) || isInUseAt(child)) return true;
  return !holders.some((holder) => isNode(state, holder) && isInUseAt(holder));
}
