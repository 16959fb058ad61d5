import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { beforeEach, expect, test } from 'vitest';
import { type LayerEntry, layerOf, writeImage } from '../../../../test/rig/layers.ts';
import { extractConfined } from './confined-tar.ts';
import { createLayerCleanup } from './layer-cleanup.ts';
import { LayerStore } from './layer-store.ts';

let folder: string;
let directory: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'tendril-layers-'));
  directory = join(folder, 'store');
  mkdirSync(directory);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=10m,nr_inodes=3000', 'tmpfs', directory]);
  return () => {
    execFileSync('umount', [directory]);
    rmSync(folder, { recursive: true });
  };
});

const unpack = async (...layers: (LayerEntry[] | Buffer)[]) =>
  new LayerStore(directory).unpack(await writeImage(folder, ...layers), null);
const link = (path: string, target: string) => ({ path, target, type: '2' });
const large = (path: string, megabytes: number) => [
  { path, text: 'x'.repeat(megabytes * 2 ** 20) },
];
const expectEmpty = () =>
  expect(readdirSync(directory, { recursive: true }).sort()).toEqual(['leases', 'scratch']);

test.each<[string, LayerEntry[]]>([
  ['contains ".."', [{ path: 'a/../../../x' }]],
  ['contains ".."', [{ path: 'a', type: '1', target: '../usr/bin/tar' }]],
  ['Cannot hard link', [link('e', '/etc'), { path: 'a', type: '1', target: 'e/passwd' }]],
  ['null byte', [{ path: '..\0/x' }]],
  ['invalid whiteout', [{ path: '.wh...' }]],
  ['replaces a folder', [{ path: 'a/b' }, link('a', '/')]],
  ['too many symbolic links', [link('a', 'a'), { path: 'a/b' }]],
  ['too many symbolic links', [link('a', 'b/../'.repeat(500)), { path: 'a/a/a/b' }]],
  ['sparse', [{ path: 'a', type: 'S' }]],
  ['sparse', [{ path: 'a', records: { 'GNU.sparse.size': '999999999999' } }]],
  ['unknown type', [{ path: 'a', type: 'D' }]],
  ['invalid owner', [{ path: 'a', records: { uid: '-1' } }]],
  ['too long', [{ path: 'a/'.repeat(2000) }]],
  ['incomplete', [{ path: 'a', bytes: 100_000 }]],
])('refuses a hostile layer and leaves nothing: %s', async (message, entries) => {
  await expect(unpack(entries)).rejects.toThrow(message);
  expectEmpty();
});

test('absolute paths and links resolve inside the layer', async () => {
  const [layer = ''] = await unpack([
    { path: `${folder}/a` },
    link('absolute', folder),
    { path: 'absolute/b' },
    link('relative', `../../../../../..${folder}`),
    { path: 'relative/c' },
    { path: 'hard', type: '1', target: 'absolute' },
    { path: 'hard/d' },
    link('last', `${folder}/e`),
    { path: 'last', text: 'replaced' },
  ]);
  expect(readdirSync(join(layer, folder)).sort()).toEqual(['a', 'b', 'c', 'd']);
  expect(readFileSync(join(layer, 'last'), 'utf8')).toBe('replaced');
  expect(readdirSync(folder).filter((name) => name.length === 1)).toEqual([]);
});

test('layers/confined-extraction: even an unfiltered archive cannot escape', async () => {
  const archive = layerOf([{ path: '../../x' }, { path: `${folder}/x` }, { path: '/usr/tendril' }]);
  await expect(extractConfined(Readable.from([archive]), directory)).rejects.toThrow('Read-only');
  expect(readdirSync(folder)).toEqual(['store']);
});

test('layers/no-special-files, layers/root-only', async () => {
  const names = ['trusted.overlay.redirect', 'trusted.overlay.opaque', 'user.overlay.opaque'];
  const records = Object.fromEntries(names.map((name) => [`SCHILY.xattr.${name}`, 'y']));
  const [forged = '', opaque = '', devices = ''] = await unpack(
    [{ path: 'a', type: '5', records }],
    [{ path: 'a/.wh..wh..opq' }, { path: '.wh.b' }],
    execFileSync('tar', ['-cC', '/dev', 'zero']),
  );
  const pack = (layer: string) => String(execFileSync('tar', ['--xattrs', '-cC', layer, '.']));
  expect(pack(forged)).not.toContain('overlay');
  expect(pack(opaque)).toContain('trusted.overlay.opaque=y');
  expect(statSync(join(opaque, 'b'))).toMatchObject({ mode: 0o20000, rdev: 0 });
  expect(readdirSync(devices)).toEqual([]);
  expect(statSync(directory).mode & 0o777).toBe(0o700);
});

test('layers/complete-or-absent: a damaged archive is refused', async () => {
  const image = await writeImage(folder, [{ path: 'a', text: 'good' }]);
  for (const { path } of image.layers) writeFileSync(path, layerOf([{ path: 'a', text: 'evil' }]));
  await expect(new LayerStore(directory).unpack(image, null)).rejects.toThrow('match its hash');
  expectEmpty();
});

test('keeps the highest copy of a repeated layer, and limits the number of layers', async () => {
  const layers = await unpack([{ path: 'a' }], [{ path: 'b' }], [{ path: 'a' }], []);
  expect(layers.map((layer) => readdirSync(layer))).toEqual([['b'], ['a'], []]);
  const many = Array.from({ length: 129 }, (_, n) => [{ path: `${n}` }]);
  await expect(unpack(...many)).rejects.toThrow('more than 128 layers');
});

test('layers/keep-reserve: an image that barely fits is refused, and leaves nothing', async () => {
  await expect(unpack(large('a', 1), large('b', 8.5))).rejects.toThrow('not enough space');
  const files = Array.from({ length: 4000 }, (_, n) => ({ path: `${n}` }));
  await expect(unpack(files)).rejects.toMatchObject({ code: 'disk_full' });
  expectEmpty();
});

test('layers/keep-leased: only unused layers make way for a new one', async () => {
  const store = new LayerStore(directory);
  const start = async (name: string) => {
    const image = await writeImage(folder, large(name, 2));
    mkdirSync(join(folder, name));
    await store.unpack(image, null);
    return store.unpack(image, join(folder, name));
  };
  const layers = (
    await Promise.all([start('running'), start('removed'), unpack(large('staged', 2))])
  ).flat();
  rmSync(join(folder, 'removed'), { recursive: true });
  await store.removeUnused();
  expect(layers.map(existsSync)).toEqual([true, true, true]);
  await unpack(large('new', 4));
  expect(layers.map(existsSync)).toEqual([true, false, true]);
});

test('staged layers stay for weeks, even on a low disk', async () => {
  const [layer = ''] = await unpack(large('a', 2));
  writeFileSync(join(directory, 'volume'), Buffer.alloc(7 * 2 ** 20));
  const earlier = new Date(Date.now() - 60 * 24 * 3_600_000);
  utimesSync(layer, earlier, earlier);
  await new LayerStore(directory).removeUnused();
  expect(existsSync(layer)).toBe(true);
});

test('unused layers are removed when something else fills the disk', async () => {
  const image = await writeImage(folder, large('a', 2));
  const [layer = ''] = await new LayerStore(directory).unpack(image, null);
  rmSync(image.config.path);
  writeFileSync(join(directory, 'volume'), Buffer.alloc(7 * 2 ** 20));
  await new LayerStore(directory).removeUnused();
  expect(existsSync(layer), 'a rollback may need the layer').toBe(true);
  const earlier = new Date(Date.now() - 3 * 3_600_000);
  utimesSync(layer, earlier, earlier);
  await createLayerCleanup(directory).run();
  expect(existsSync(layer)).toBe(false);
  await new LayerStore(directory).removeUnused(); // waits for the deletion
});

test('superseded layers yield at once, even staged ones, unlike running and kept ones', async () => {
  const store = new LayerStore(directory);
  const kept = [];
  const layers = [];
  for (const name of ['running', 'last-good', 'wanted', 'superseded', 'never-started']) {
    const image = await writeImage(folder, [{ path: name }]);
    const holder = ['wanted', 'never-started'].includes(name) ? null : join(folder, `of-${name}`);
    if (holder) mkdirSync(holder);
    layers.push(...(await store.unpack(image, holder)));
    if (holder && name !== 'running') rmSync(holder, { recursive: true });
    if (['last-good', 'wanted'].includes(name)) kept.push(image.config, ...image.layers);
  }
  await store.removeExcept(kept);
  expect(layers.map(existsSync)).toEqual([true, true, true, false, false]);
});
