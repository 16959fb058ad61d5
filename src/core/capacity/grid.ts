/**
 * Capacity grids (VineIO, section 3.1.2): where the instances of a service are, and how much of
 * their machines is free. A grid has at most `GRID_SIZE` cells each way, at the finest size at
 * which it fits.
 *
 * VineIO divides cells when it merges grids. Here, cells are nested squares: each cell lies whole
 * in one of the next larger size, so a merge only adds. The size of the result depends only on
 * which cells are occupied. So the order and the nesting of merges do not matter, and counts and
 * sums are conserved.
 */
import { must } from '../base/assert.ts';
import type { CapacityGrid, GridCell, ResourceUse } from '../model/spec/self-organising.ts';
import type { Position } from '../model/spec/service.ts';
import { cellIndex } from './geo.ts';

export const GRID_SIZE = 8;
/** Cells of about 40 m. Finer cells would reveal nothing more about users. */
const FINEST_BITS = 20;

export interface InstanceSite {
  readonly position: Position;
  readonly address: string;
  readonly port: number;
  readonly use: ResourceUse;
  /** The instance has no capacity for more users, regardless of free CPU. */
  readonly isOverloaded?: boolean;
}

/** The grid of one instance. */
export function gridOf({
  address,
  isOverloaded = false,
  port,
  position,
  use,
}: InstanceSite): CapacityGrid {
  const cell: GridCell = {
    row: cellIndex(position.latitude + 90, FINEST_BITS),
    column: cellIndex(position.longitude + 180, FINEST_BITS) % 2 ** FINEST_BITS,
    instances: 1,
    free: {
      cpu: 100 - use.cpu,
      memory: 100 - use.memory,
      disk: 100 - use.disk,
      gpu: use.gpu === undefined ? 0 : 100 - use.gpu,
    },
    best: { address, port, position, freeCpu: isOverloaded ? 0 : 100 - use.cpu },
  };
  return { bits: FINEST_BITS, cells: [cell] };
}

export function mergeGrids(grids: readonly CapacityGrid[]): CapacityGrid {
  let bits = Math.min(FINEST_BITS, ...grids.map((grid) => grid.bits));
  let cells = joinCells(grids.flatMap((grid) => coarsen(grid.cells, grid.bits - bits)));
  while (bits > 0 && !fits(cells, bits)) {
    bits -= 1;
    cells = joinCells(coarsen(cells, 1));
  }
  return { bits, cells: cells.sort((a, b) => a.row - b.row || a.column - b.column) };
}

function coarsen(cells: readonly GridCell[], steps: number): readonly GridCell[] {
  if (steps === 0) return cells;
  return cells.map((cell) => ({ ...cell, row: cell.row >> steps, column: cell.column >> steps }));
}

function joinCells(cells: readonly GridCell[]): GridCell[] {
  const joined = new Map<string, GridCell>();
  for (const cell of cells) {
    const key = `${cell.row},${cell.column}`;
    const other = joined.get(key);
    joined.set(key, other ? sumOf(other, cell) : cell);
  }
  return [...joined.values()];
}

function sumOf(a: GridCell, b: GridCell): GridCell {
  return {
    row: a.row,
    column: a.column,
    instances: a.instances + b.instances,
    free: {
      cpu: a.free.cpu + b.free.cpu,
      memory: a.free.memory + b.free.memory,
      disk: a.free.disk + b.free.disk,
      gpu: a.free.gpu + b.free.gpu,
    },
    best: isBetter(a.best, b.best) ? a.best : b.best,
  };
}

/** A total order, so that the order of merges does not matter. */
function isBetter(a: GridCell['best'], b: GridCell['best']): boolean {
  if (a.freeCpu !== b.freeCpu) return a.freeCpu > b.freeCpu;
  const key = ({ address, port, position }: GridCell['best']) =>
    `${address}:${port} ${position.latitude},${position.longitude}`;
  return key(a) <= key(b);
}

function fits(cells: readonly GridCell[], bits: number): boolean {
  if (cells.length === 0) return true;
  const rows = cells.map(({ row }) => row);
  return (
    Math.max(...rows) - Math.min(...rows) < GRID_SIZE &&
    spanRoundTheGlobe(
      cells.map(({ column }) => column),
      2 ** bits,
    ) <= GRID_SIZE
  );
}

/** The width of the narrowest range that contains all `columns`. The range may cross 180°. */
function spanRoundTheGlobe(columns: readonly number[], total: number): number {
  const sorted = [...new Set(columns)].sort((a, b) => a - b);
  let widestGap = 0;
  for (const [at, column] of sorted.entries()) {
    const next = sorted[at + 1] ?? must(sorted[0], 'a column') + total;
    widestGap = Math.max(widestGap, next - column);
  }
  return total - widestGap + 1;
}
