import { expect, test } from 'vitest';
import { groupMarks, sharedPath } from './marks.ts';
import { fitCamera, project, toScreen, zoomCamera } from './projection.ts';

const SIZE = { width: 600, height: 400 };
const MUNICH = project({ latitude: 48.14, longitude: 11.58 });
const GARCHING = project({ latitude: 48.25, longitude: 11.65 });
const OULU = project({ latitude: 65.06, longitude: 25.47 });
const POLE = project({ latitude: 90, longitude: 0 });

test.each([[[MUNICH]], [[MUNICH, GARCHING]], [[MUNICH, OULU, POLE]]])(
  'a fitted map shows all of %j',
  (points) => {
    for (const point of points) {
      const { x, y } = toScreen(point, fitCamera(points, SIZE), SIZE);
      expect([x > 0 && x < SIZE.width, y > 0 && y < SIZE.height]).toEqual([true, true]);
    }
  },
);

test('the place below the pointer stays there during a zoom', () => {
  const camera = fitCamera([MUNICH, OULU], SIZE);
  const before = toScreen(OULU, camera, SIZE);
  const pointer = { x: before.x - SIZE.width / 2, y: before.y - SIZE.height / 2 };
  const after = toScreen(OULU, zoomCamera(camera, 3, pointer), SIZE);
  expect(Math.hypot(after.x - before.x, after.y - before.y)).toBeCloseTo(0);
});

test('near marks are one group until the map is large enough', () => {
  const sizesAt = (scale: number) =>
    groupMarks([MUNICH, OULU, GARCHING], scale).map(({ marks }) => marks.length);
  expect(sizesAt(4_000)).toEqual([2, 1]);
  expect(sizesAt(400_000)).toEqual([1, 1, 1]);
});

test('a group is named after the cluster that has all its nodes', () => {
  expect(sharedPath(['eu/a/n1', 'eu/a/n2', 'eu/b/n1'])).toBe('eu');
  expect(sharedPath(['eu/n1', 'n1'])).toBe('');
});
