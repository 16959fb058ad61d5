import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { CapacityGrid } from '../model/spec/self-organising.ts';
import { capacityGridSchema } from '../model/spec/self-organising.ts';
import { GRID_SIZE, gridOf, mergeGrids } from './grid.ts';

const site = (latitude: number, longitude: number, cpu = 50, address = '10.0.0.1') =>
  gridOf({
    position: { latitude, longitude },
    address,
    port: 80,
    use: { cpu, memory: 20, disk: 10 },
  });

describe('a capacity grid', () => {
  it('has one cell for near instances, with the sum of their free resources', () => {
    const near = site(48.2622, 11.6681, 90, '10.0.0.2');
    const { cells } = mergeGrids([site(48.2622, 11.6681, 30), near]);
    expect(cells).toMatchObject([
      {
        instances: 2,
        free: { cpu: 80, memory: 160, disk: 180, gpu: 0 },
        best: { address: '10.0.0.1' },
      },
    ]);
  });

  it('has at most 8 cells each way, as small as possible', () => {
    const { bits, cells } = mergeGrids([site(48.1, 11.5), site(48.3, 11.6)]);
    expect(cells).toHaveLength(2);
    expect(360 / 2 ** (bits + 1)).toBeLessThan(0.2 / (GRID_SIZE - 1));
  });

  it('does not take the long way round at 180 degrees', () => {
    const { bits } = mergeGrids([site(-17, 179.9), site(-17, -179.9)]);
    expect(360 / 2 ** bits).toBeLessThan(1);
  });

  it('stays the same if an empty grid is merged into it', () => {
    const grid = site(48.1, 11.5);
    expect(mergeGrids([mergeGrids([]), grid])).toEqual(grid);
  });

  it('is the same in any order and nesting, and conserves counts and sums', async () => {
    const anySite = fc.record({
      latitude: fc.double({ min: -90, max: 90, noNaN: true }),
      longitude: fc.double({ min: -180, max: 180, noNaN: true }),
      cpu: fc.integer({ min: 0, max: 100 }),
      address: fc.constantFrom('10.0.0.1', '10.0.0.2', '10.0.0.3'),
    });
    const sumOf = ({ cells }: CapacityGrid) =>
      cells.reduce(
        (sum, { free, instances }) => ({
          cpu: sum.cpu + free.cpu,
          instances: sum.instances + instances,
        }),
        { cpu: 0, instances: 0 },
      );
    await fc.assert(
      fc.property(
        fc.array(anySite, { minLength: 1, maxLength: 30 }),
        fc.integer(),
        (sites, cut) => {
          const grids = sites.map(({ address, cpu, latitude, longitude }) =>
            site(latitude, longitude, cpu, address),
          );
          const whole = mergeGrids(grids);
          const at = Math.abs(cut) % grids.length;
          const parts = [grids.slice(at), grids.slice(0, at)].filter((part) => part.length > 0);
          expect(mergeGrids(parts.map(mergeGrids))).toEqual(whole);
          expect(sumOf(whole)).toEqual({
            instances: sites.length,
            cpu: sites.reduce((sum, { cpu }) => sum + 100 - cpu, 0),
          });
          expect(capacityGridSchema.safeParse(whole).success).toBe(true);
        },
      ),
    );
  });
});
