/** Where the cells, instances and migrations of a self-organising service are on the map. */

import type {
  CapacityGrid,
  GridCell,
  ServiceUsersView,
} from '../../../../src/core/model/spec/self-organising.ts';
import type { Position } from '../../../../src/core/model/spec/service.ts';
import type { ChildView, InstanceView } from '../../../../src/core/model/views/views.ts';

export interface CellArea {
  readonly cell: GridCell;
  readonly northWest: Position;
  readonly southEast: Position;
  /** The mean free CPU of the cell's instances, in percent. */
  readonly freeCpu: number;
}

export function areasOf({ bits, cells }: CapacityGrid): CellArea[] {
  const degrees = 360 / 2 ** bits;
  const corner = (row: number, column: number): Position => ({
    latitude: Math.min(90, row * degrees - 90),
    longitude: column * degrees - 180,
  });
  return cells.map((cell) => ({
    cell,
    northWest: corner(cell.row + 1, cell.column),
    southEast: corner(cell.row, cell.column + 1),
    freeCpu: Math.round(cell.free.cpu / cell.instances),
  }));
}

/**
 * Returns the position of each instance. Grid cells are preferred, because they locate the node
 * within a cluster, whereas a summary only locates the cluster.
 */
export function locateInstances(
  instances: readonly InstanceView[],
  children: readonly ChildView[],
  { cells }: CapacityGrid,
): Map<string, Position> {
  const ofAddress = new Map(
    cells.map(({ best }) => [`${best.address} ${best.port}`, best.position]),
  );
  const summaries = new Map(children.map(({ name, summary }) => [name, summary]));
  const positions = new Map<string, Position>();
  for (const { id, child, node, endpoints } of instances) {
    const ofChild = summaries.get(child ?? '')?.groups.find((group) => group.position)?.position;
    const [ofCell] = endpoints.flatMap(
      ({ address, port }) => ofAddress.get(`${address} ${port}`) ?? [],
    );
    const position = child === node ? ofChild : (ofCell ?? ofChild);
    if (position) positions.set(id, position);
  }
  return positions;
}

export interface MigrationArrow {
  readonly key: string;
  readonly from: Position;
  readonly to: Position;
}

/** The arrow for a move of users is drawn for this long. */
const RECENT_MS = 5 * 60_000;

/**
 * Arrows for users that moved to another instance, and from instances to their successors. Both
 * ends must exist.
 */
export function arrowsOf(
  moves: ServiceUsersView['moves'],
  instances: readonly InstanceView[],
  positions: ReadonlyMap<string, Position>,
  nowMs: number,
): MigrationArrow[] {
  const ends = [
    ...moves.filter(({ atMs }) => nowMs - atMs < RECENT_MS),
    ...instances.map(({ id, replaces }) => ({ from: replaces ?? '', to: id })),
  ];
  const arrows = new Map<string, MigrationArrow>();
  for (const one of ends) {
    const [key, from, to] = [
      `${one.from} to ${one.to}`,
      positions.get(one.from),
      positions.get(one.to),
    ];
    if (from && to) arrows.set(key, { key, from, to });
  }
  return [...arrows.values()];
}
