import { expect, test } from 'vitest';
import { gridOf, mergeGrids } from '../../../../src/core/capacity/grid.ts';
import { areasOf, arrowsOf } from './user-geometry.ts';

const MUNICH = { latitude: 48.1, longitude: 11.6 };
const LIMA = { latitude: -12, longitude: -77 };

test('the area of each cell contains its instance', () => {
  const use = { cpu: 30, memory: 0, disk: 0 };
  const grids = [MUNICH, LIMA].map((position) => gridOf({ position, address: 'a', port: 1, use }));
  const areas = areasOf(mergeGrids(grids));
  expect(areas.map(({ freeCpu }) => freeCpu)).toEqual([70, 70]);
  for (const { cell, northWest, southEast } of areas) {
    const { latitude, longitude } = cell.best.position;
    expect(southEast.latitude <= latitude && latitude < northWest.latitude).toBe(true);
    expect(northWest.longitude <= longitude && longitude < southEast.longitude).toBe(true);
  }
});

test('recent moves between the same two instances are one arrow', () => {
  const positions = new Map(Object.entries({ a: MUNICH, b: LIMA }));
  const hourMs = 3_600_000;
  const moves = [
    { network: '10.0.0.0/24', from: 'b', to: 'a', atMs: 0, state: 'arrived' as const },
    { network: '10.0.1.0/24', from: 'a', to: 'b', atMs: hourMs, state: 'arrived' as const },
    { network: '10.0.2.0/24', from: 'a', to: 'b', atMs: hourMs, state: 'arrived' as const },
    { network: '10.0.3.0/24', from: 'ended', to: 'b', atMs: hourMs, state: 'arrived' as const },
  ];
  expect(arrowsOf(moves, [], positions, hourMs)).toEqual([
    { key: 'a to b', from: MUNICH, to: LIMA },
  ]);
});
