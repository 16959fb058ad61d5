/** The marks on a map. Marks that are close together on screen are merged into one. */
import type { Position } from '../../../src/core/model/spec/service.ts';
import type { HealthCondition } from '../state/health.ts';
import type { MapPoint } from './projection.ts';

export interface MapMark extends HealthCondition {
  /** The mark's path, such as `garching/n2`. Merged marks show their common path prefix. */
  readonly name: string;
  readonly position: Position;
  /** The mark's relative weight, in any unit, which determines its area. */
  readonly weight: number;
  readonly href: string;
}

export interface MarkGroup<Mark> extends MapPoint {
  readonly marks: Mark[];
}

/** The minimum distance between two groups. */
const APART_PX = 48;

/**
 * Merges marks that are close together on screen, in linear time. Each group is positioned at its
 * first mark.
 */
export function groupMarks<Mark extends MapPoint>(
  marks: readonly Mark[],
  scale: number,
): MarkGroup<Mark>[] {
  const apart = APART_PX / scale;
  const cells = new Map<number, MarkGroup<Mark>[]>();
  const cellOf = (x: number, y: number) => Math.floor(x / apart) * 2 ** 24 + Math.floor(y / apart);
  const neighbours = [0, -1, 1].flatMap((x) => [0, -1, 1].map((y) => x * 2 ** 24 + y));
  const groups: MarkGroup<Mark>[] = [];
  for (const mark of marks) {
    const { x, y } = mark;
    const cell = cellOf(x, y);
    let near: MarkGroup<Mark> | undefined;
    for (const step of neighbours)
      near ??= cells.get(cell + step)?.find((one) => Math.hypot(one.x - x, one.y - y) < apart);
    if (near === undefined) {
      near = { x, y, marks: [] };
      groups.push(near);
      cells.set(cell, [...(cells.get(cell) ?? []), near]);
    }
    near.marks.push(mark);
  }
  return groups;
}

/** Returns `eu` for `eu/a/n1` and `eu/b/n2`, or an empty string if the names share no path. */
export function sharedPath(names: readonly string[]): string {
  let shared = names[0]?.split('/') ?? [];
  for (const name of names) {
    const parts = name.split('/');
    const differs = shared.findIndex((part, index) => part !== parts[index]);
    if (differs !== -1) shared = shared.slice(0, differs);
  }
  return shared.join('/');
}
