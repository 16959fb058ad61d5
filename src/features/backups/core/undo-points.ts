/**
 * Finds the snapshot that belongs to a rollback. A node knows no version numbers, and to a site the
 * parent's rollback is just another version, so versions are recognised by their programs.
 */

const POINTS_MAX = 10;

/** A snapshot from before an update, with the digests of the programs that ran until then. */
export interface UndoPoint {
  readonly snapshot: string;
  readonly programs: string[];
}

export function findUndoPoint(
  points: readonly UndoPoint[],
  running: readonly string[],
): UndoPoint | undefined {
  if (running.length === 0) return undefined;
  return points.findLast(
    ({ programs }) => includesAll(programs, running) && includesAll(running, programs),
  );
}

/** Forgets the versions that were rolled back, so that applying one again counts as an update. */
export function dropUndone(points: readonly UndoPoint[], running: readonly string[]): UndoPoint[] {
  const point = findUndoPoint(points, running);
  return points.slice(0, point && points.indexOf(point));
}

/** Records that `starting` follow the programs of the point. A restart records nothing. */
export function addUndoPoint(
  points: readonly UndoPoint[],
  point: UndoPoint,
  starting: readonly string[],
): UndoPoint[] {
  if (includesAll(point.programs, starting)) return [...points];
  return [...dropUndone(points, point.programs), point].slice(-POINTS_MAX);
}

function includesAll(all: readonly string[], some: readonly string[]): boolean {
  return some.every((one) => all.includes(one));
}
