/** test/long/images/delivered-images.test.ts damages the images of real engines. */
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { type LayerEntry, layerOf } from '../../../../test/rig/layers.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { LayerComparison } from './layer-comparison.ts';

const file = (path: string, text = path): LayerEntry => ({ path, text });
const folder = (path: string): LayerEntry => ({ path, type: '5' });
const symlink = (path: string, target: string): LayerEntry => ({ path, target, type: '2' });
const hardlink = (path: string, target: string): LayerEntry => ({ path, target, type: '1' });

async function findDamage(layers: (LayerEntry[] | Buffer)[], root: LayerEntry[]) {
  const comparison = new LayerComparison();
  const ids = [];
  for (const one of layers)
    ids.push(await comparison.add(Readable.from([Buffer.isBuffer(one) ? one : layerOf(one)])));
  return comparison.findDamage(ids, Readable.from([layerOf(root)]));
}

test.each<[string, LayerEntry[], string | null]>([
  ['nothing', [file('app/a'), symlink('b', 'app/a'), file('extra')], null],
  ['an empty file', [file('app/a', ''), symlink('b', 'app/a')], '/app/a'],
  ['zeros', [file('app/a', '\0'.repeat(5)), symlink('b', 'app/a')], '/app/a'],
  ['a missing file', [symlink('b', 'app/a')], '/app/a'],
  ['a wrong link', [file('app/a'), symlink('b', 'x')], '/b'],
])('docker/durable-images: finds %s', async (_, root, damage) => {
  const layers = [[file('./app/a', 'app/a')], [folder('app/'), symlink('b', 'app/a')]];
  expect(await findDamage(layers, root)).toBe(damage);
});

test.each<[string, LayerEntry[], LayerEntry[], LayerEntry[]]>([
  ['a replaced file', [file('a', 'old')], [file('a')], [file('a')]],
  ['a whiteout', [file('a/b'), file('c')], [file('.wh.a', ''), file('.wh.c', '')], []],
  ['an opaque folder', [file('a/b')], [file('a/.wh..wh..opq', ''), file('a/c')], [file('a/c')]],
  ['a file in place of a folder', [file('a/b')], [file('a')], [file('a')]],
  ['a folder in place of a file', [file('a')], [file('a/b')], [file('a/b')]],
  [
    'a reversed hard link',
    [file('b'), hardlink('a', 'b')],
    [],
    [file('a', 'b'), hardlink('b', 'a')],
  ],
  ['the files of the engine', [file('etc/hosts'), file('dev/x')], [], [file('etc/hosts', '')]],
  [
    'a path through a link',
    [file('usr/lib/a', 'old')],
    [symlink('lib', 'usr/lib'), file('lib/a')],
    [symlink('lib', 'usr/lib'), file('usr/lib/a', 'lib/a')],
  ],
])('%s is no damage, and hides none', async (_, lower, upper, root) => {
  const layers = [[file('kept'), ...lower], upper];
  expect(await findDamage(layers, [...root, file('kept')])).toBeNull();
  expect(await findDamage(layers, [...root, file('kept', '')])).toBe('/kept');
});

test('a layer may be empty, or lack its padding', async () => {
  const layers = [layerOf([file('a')]).subarray(0, -1024 - 511), Buffer.alloc(0)];
  expect(await findDamage(layers, [file('a')])).toBeNull();
  expect(await findDamage(layers, [file('a', '')])).toBe('/a');
});

test('only the layers above an unreadable one are compared', async () => {
  const truncated = layerOf([file('a', 'x'.repeat(5_000))]).subarray(0, 2_048);
  const layers = [[file('a')], truncated, [file('b')]];
  expect(await findDamage(layers, [file('b')])).toBeNull();
  expect(await findDamage(layers, [file('b', '')])).toBe('/b');
});

test('a layer above the limit is not compared', async () => {
  const real = limits.imageListingBytes;
  onTestFinished(() => void Object.assign(limits, { imageListingBytes: real }));
  Object.assign(limits, { imageListingBytes: 300 });
  expect(await findDamage([[file('a')]], [])).toBe('/a');
  expect(await findDamage([[file('a'), file('b')]], [])).toBeNull();
});
