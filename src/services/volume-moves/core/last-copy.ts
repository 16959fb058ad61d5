/**
 * Protects the source's copy after the commit.
 *
 *  - moves/keep-last-copy: The source deletes its copy only while the data is intact on a child
 *    that is online. If the target is removed before that, the services return to the source.
 */
import { HOST_FOLDERS } from '../../../core/model/spec/volume.ts';
import type { Changes } from '../../../core/orchestrator/state/changes.ts';
import type { VolumeSet } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { volumesOfSet } from './group.ts';
import { movesOf, type VolumeMove } from './records.ts';

function findMovedSets(state: OrchestratorState, { data }: VolumeMove, at: string): VolumeSet[] {
  const names = [...data.volumes, ...data.owners.map((owner) => `${owner}/${HOST_FOLDERS}`)];
  const isMoved = (set: VolumeSet) => volumesOfSet(set).some((name) => names.includes(name));
  return state.volumes.all().filter((set) => set.child === at && isMoved(set));
}

/** Whether the log shows all volumes of the move at the child. Host folders have no ids. */
export function hasVolumesAt(
  state: OrchestratorState,
  { data }: VolumeMove,
  child: string | null,
): boolean {
  if (child === null || !state.children.has(child)) return false;
  const present = state.volumes.ids.of(child).filter((record) => record.state === 'present');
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

/** Call this before the volumes of a removed child are forgotten. */
export function returnToSources(state: OrchestratorState, removed: string, changes: Changes): void {
  for (const move of movesOf(state)) {
    const { cleanup, from, phase, to } = move;
    const isKept = phase === 'starting' || (phase === 'moved' && cleanup.source !== undefined);
    if (to !== removed || !isKept || !hasVolumesAt(state, move, from)) continue;
    for (const set of findMovedSets(state, move, removed)) {
      state.volumes.remove(set);
      state.volumes.put({ ...set, child: from });
      [move.phase, move.cleanup] = ['failed', { source: 'keep' }];
      move.problem = `${removed} was removed, so the copy on ${from} from before the move is used`;
      for (const name of volumesOfSet(set))
        changes.event(`volume/${name}`, move.problem, 'warning');
    }
  }
}
