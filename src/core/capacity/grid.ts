/**
 * Capacity grids (VineIO, section 3.1.2): maps of where a service's instances run, and how much
 * capacity their machines have free. A grid uses the smallest cell size at which it spans at most
 * `GRID_SIZE` cells in each direction.
 *
 * VineIO splits cells when it merges grids. Here, cells are nested squares: each cell lies entirely
 * within one cell of the next larger size, so merging only adds values. The cell size of the result
 * depends only on which cells are occupied. The order and nesting of merges therefore do not
 * matter, and counts and sums are preserved.
 */
import { must } from '../base/assert.ts';
import type { CapacityGrid, GridCell, ResourceUse } from '../model/spec/self-organising.ts';
import type { Position } from '../model/spec/service.ts';
import { cellIndex } from './geo.ts';

export const GRID_SIZE = 8;
/**
 * The finest grid resolution, with cells about 40 m wide. Finer cells would reveal nothing more
 * about users.
 */
const FINEST_BITS = 20;

export interface InstanceSite {
  readonly position: Position;
  readonly address: string;
  readonly port: number;
  readonly use: ResourceUse;
  /** The instance has no capacity for more users, regardless of free CPU. */
  readonly isOverloaded?: boolean;
}

/** Builds the capacity grid of a single instance. */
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

/**
 * Whether `a` is the better instance to send users to, because it has more free CPU. Ties are
 * broken deterministically, so that the order of merges does not matter.
 */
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
