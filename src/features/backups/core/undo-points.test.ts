import { expect, test } from 'vitest';
import { addUndoPoint, findUndoPoint, type UndoPoint } from './undo-points.ts';

test.each([
  ['an update', 'a b', undefined],
  ['a restart', 'a a', undefined],
  ['a rollback', 'a b a', 'step 1'],
  ['a restart and a rollback', 'a b b a', 'step 1'],
  ['a rollback by two versions', 'a b c d b', 'step 2'],
  ['a second attempt', 'a b a b', undefined],
  ['a second rollback', 'a b a b a', 'step 3'],
  ['the removal of an updated member', 'ax ay a', undefined],
  ['the return of only one member', 'ax by ay', undefined],
])('the snapshot that is offered after %s', (_, history, expected) => {
  const [first = [], ...versions] = history.split(' ').map((one) => [...one]);
  let points: UndoPoint[] = [];
  let programs = first;
  for (const [at, next] of versions.entries()) {
    points = addUndoPoint(points, { programs, snapshot: `step ${at + 1}` }, next);
    programs = next;
  }
  expect(findUndoPoint(points, programs)?.snapshot).toBe(expected);
});
