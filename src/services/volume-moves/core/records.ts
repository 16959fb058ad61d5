/** The moves in the replicated state. */
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import type { MigrationTarget } from '../../../core/orchestrator/state/records.ts';
import type { OrchestratorState, StatePart } from '../../../core/orchestrator/state/state.ts';
import { foldersWrittenBy, haveCommonFolder } from '../../../data/core/application-data.ts';
import { moveLimits } from './limits.ts';
import type { MovedData, VolumeMoveView } from './schema.ts';

export const MOVE_SIDES = ['source', 'target'] as const;
export type MoveSide = (typeof MOVE_SIDES)[number];

export interface VolumeMove {
  data: MovedData;
  phase: VolumeMoveView['phase'];
  readonly actor: string | undefined;
  readonly wanted: MigrationTarget;
  readonly isDrain: boolean;
  instances: readonly string[];
  /** The successor of each instance, from `preparing` on. */
  successors: readonly string[];
  /** Children of this orchestrator. */
  readonly from: string;
  to: string | null;
  /** The paths of both nodes, such as `ulm/box1`, from `copying` on. */
  nodes?: Readonly<Record<MoveSide, string>>;
  /** What each node has yet to do with its copy, once the move has ended. */
  cleanup: Partial<Record<MoveSide, 'keep' | 'discard'>>;
  isCancelled?: true;
  problem?: string | undefined;
}

export class VolumeMoveTable implements StatePart {
  /** Oldest first. */
  all: readonly VolumeMove[] = [];

  add(move: VolumeMove): void {
    const expired = this.all.filter(isFinished).slice(0, -moveLimits.finishedMoves);
    this.all = [...this.all.filter((one) => !expired.includes(one)), move];
  }

  toJSON(): readonly VolumeMove[] {
    return this.all;
  }

  restore(stored: unknown): void {
    this.all = (stored as VolumeMove[] | undefined) ?? [];
  }
}

export function movesOf(state: OrchestratorState): readonly VolumeMove[] {
  return state.part(VolumeMoveTable).all;
}

export function hasMoveEnded({ phase }: Pick<VolumeMove, 'phase'>): boolean {
  return phase === 'moved' || phase === 'failed';
}

export function isFinished(move: VolumeMove): boolean {
  return hasMoveEnded(move) && Object.keys(move.cleanup).length === 0;
}

/** The running move that the instance leaves or arrives with. */
export function findMoveOf(state: OrchestratorState, instance: string): VolumeMove | undefined {
  return movesOf(state).find(
    (move) => !hasMoveEnded(move) && [...move.instances, ...move.successors].includes(instance),
  );
}

/** The child whose copy nothing may use: the target before the commit, and the source after it. */
function findInvalidCopy({ cleanup, from, phase, to }: VolumeMove): string | null {
  if (phase === 'moved') return cleanup.source ? from : null;
  if (phase === 'failed') return cleanup.target ? to : null;
  return phase === 'starting' ? from : to;
}

export function isInvalidCopy(state: OrchestratorState, child: string, volume: string): boolean {
  const [owner = ''] = volume.split('/');
  return movesOf(state).some(
    (move) =>
      findInvalidCopy(move) === child &&
      (move.data.volumes.includes(volume) || move.data.owners.includes(owner)),
  );
}

/** The children at which the service would meet an invalid copy, each with the reason. */
export function listInvalidCopies(
  state: OrchestratorState,
  owner: string,
  spec: ServiceSpec,
): [child: string, reason: string][] {
  return movesOf(state).flatMap((move) => {
    const child = findInvalidCopy(move);
    if (child === null || !haveCommonFolder(move.data, foldersWrittenBy([{ owner, spec }])))
      return [];
    return [[child, 'has a copy of its data from an unfinished move']];
  });
}
