/**
 * Protects the source's copy after the commit.
 *
 *  - moves/keep-last-copy: The source deletes its copy only while the data is intact on a child
 *    that is online. If the target is removed before that, the services return to the source.
 */
import { HOST_FOLDERS } from '../../../core/model/spec/volume.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { moveBinding } from '../../../data/core/claims.ts';
import { type DataRecord, hasId } from '../../../data/core/data-table.ts';
import { movesOf, type VolumeMove } from './records.ts';

function findMoved(state: OrchestratorState, { data }: VolumeMove, at: string): DataRecord[] {
  const names = [...data.volumes, ...data.owners.map((owner) => `${owner}/${HOST_FOLDERS}`)];
  return state.volumes.allAt(at).filter(({ name }) => names.includes(name));
}

/** Whether the log shows all volumes of the move at the child. Host folders have no ids. */
export function hasVolumesAt(
  state: OrchestratorState,
  { data }: VolumeMove,
  child: string | null,
): boolean {
  if (child === null || !state.children.has(child)) return false;
  const present = state.volumes
    .recordsAt(child)
    .filter((one) => hasId(one) && one.state === 'present');
  return data.volumes.every((volume) => present.some(({ name }) => name === volume));
}

/** The child that has the data now, which may have moved on since. Null if the data is gone. */
export function findCurrentHolder(state: OrchestratorState, move: VolumeMove): string | null {
  const moves = movesOf(state);
  let holder = move.to;
  for (const { data, from, phase, to } of moves.slice(moves.indexOf(move) + 1)) {
    const isSameData = from === holder && data.owners.some((one) => move.data.owners.includes(one));
    if (isSameData && (phase === 'starting' || phase === 'moved')) holder = to;
  }
  return hasVolumesAt(state, move, holder) ? holder : null;
}

/** Call this before the data of a removed child is detached. */
export function returnToSources(state: OrchestratorState, removed: string, changes: Changes): void {
  for (const move of movesOf(state)) {
    const { cleanup, from, phase, to } = move;
    const isKept = phase === 'starting' || (phase === 'moved' && cleanup.source !== undefined);
    if (to !== removed || !isKept || !hasVolumesAt(state, move, from)) continue;
    for (const record of findMoved(state, move, removed)) {
      moveBinding(state, record, from);
      [move.phase, move.cleanup] = ['failed', { source: 'keep' }];
      move.problem = `${removed} was removed, so the copy on ${from} from before the move is used`;
      changes.event(`volume/${record.name}`, move.problem, 'warning');
    }
  }
}
