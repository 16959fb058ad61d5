/** Unpacked layers compared with Docker's, at their limits, and after a power cut (ADR 0037). */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { EngineApi } from '../../../src/adapters/docker/engine/engine-api.ts';
import { sendImage } from '../../../src/adapters/docker/images/image-sender.ts';
import { filterLayer } from '../../../src/adapters/oci/layers/layer-filter.ts';
import { LayerStore } from '../../../src/adapters/oci/layers/layer-store.ts';
import { TAR_END } from '../../../src/formats/tar.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { type LayerEntry, layerOf, writeImage } from '../../rig/layers.ts';
import { VolatileDisk } from '../../rig/volatile-disk.ts';

/** Prints everything that a container can observe of each file. */
const LIST = `import os, stat, sys
os.chdir(sys.argv[1])
for path in sorted(os.path.join(at, name) for at, a, b in os.walk(b'.') for name in a + b):
  s = os.lstat(path)
  is_link = stat.S_ISLNK(s.st_mode)
  content = os.readlink(path) if is_link else stat.S_ISREG(s.st_mode) and open(path, 'rb').read()
  attributes = is_link or sorted((key, os.getxattr(path, key)) for key in os.listxattr(path))
  print(path, oct(s.st_mode), s.st_uid, s.st_gid, s.st_mtime_ns, s.st_nlink, content, attributes)`;
const NET_RAW = Buffer.from('0100000200200000'.padEnd(40, '0'), 'hex').toString('latin1');

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'tendril-layers-'));
  return () => rmSync(folder, { recursive: true });
});

function listMerged(highestFirst: readonly string[]): string {
  const script = 'mount -t overlay -o "lowerdir=$1" overlay /mnt && exec python3 -c "$2" /mnt';
  const words = ['--mount', 'sh', '-c', script, 'sh', highestFirst.join(':'), LIST];
  return execFileSync('unshare', words, { cwd: folder, encoding: 'utf8' });
}

async function unpackAndList(...layers: LayerEntry[][]) {
  const image = await writeImage(folder, ...layers);
  const lower = await new LayerStore(folder).unpack(image, null);
  return { image, listing: listMerged(lower.map((path) => basename(path)).reverse()) };
}

test('an image has the same files as in Docker', async () => {
  const directory = (path: string, more = {}) => ({ path, type: '5', ...more });
  const repeated = [{ path: 'again', text: 'repeated' }];
  const { image, listing } = await unpackAndList(
    [
      directory('bin/'),
      { path: 'bin/su', mode: 0o6755, uid: 3_000_000, gid: 7, text: 'su' },
      { path: 'bin/su2', type: '1', target: 'bin/su', mode: 0o6755, uid: 3_000_000, gid: 7 },
      {
        path: 'bin/ping',
        uid: 5,
        text: 'ping',
        records: { 'SCHILY.xattr.security.capability': NET_RAW },
      },
      directory('tmp', { mode: 0o1777, records: { 'SCHILY.xattr.user.note': 'a\n\xff' } }),
      directory('shared', { mode: 0o2550, uid: 70, gid: 70 }),
      directory('shared/plain'),
      { path: 'sbin', type: '2', target: '/bin', uid: 9 },
      { path: 'sbin/late', records: { mtime: '1234567890.123456789' } },
      { path: 'pipe', type: '6', mode: 0o620 },
      ...['caf\xe9', 'caf\xc3\xa9', 'n'.repeat(200), '/absolute', 'gone', 'turned'].map((path) => ({
        path,
      })),
      { path: 'locked', text: 'secret', mode: 0 },
      ...['opaque', 'removed'].flatMap((path) => [directory(path), { path: `${path}/old` }]),
    ],
    repeated,
    [
      directory('opaque', { uid: 4, mode: 0o750 }),
      directory('turned'),
      ...['opaque/new', 'opaque/.wh..wh..opq', '.wh.gone', '.wh.removed', '.wh.again'].map(
        (path) => ({ path }),
      ),
    ],
    repeated,
  );
  const rig = await startDockerRig({ own: true });
  onTestFinished(() => rig.stop());
  const engine = new EngineApi(rig.socketPath);
  const transfer = { onProgress: () => undefined, signal: AbortSignal.timeout(60_000) };
  expect(await sendImage(engine, image, transfer)).toEqual({ ok: true, value: null });
  engine.close();
  const format = '{{.GraphDriver.Data.UpperDir}}:{{.GraphDriver.Data.LowerDir}}';
  expect(listing).toContain('security.capability');
  expect(listing).toBe(
    listMerged([await rig.docker('inspect', '-f', format, image.config.sha256)]),
  );
});

test('the largest number of layers fits in the mount options', async () => {
  execFileSync('mount', ['-t', 'tmpfs', 'tmpfs', folder]);
  try {
    const { listing } = await unpackAndList(
      ...Array.from({ length: 128 }, (_, n) => [{ path: `${n}` }]),
    );
    expect(listing.trim().split('\n')).toHaveLength(128);
  } finally {
    execFileSync('umount', [folder]);
  }
});

test.each([
  ['1000000 entries', layerOf([{ path: '' }]).subarray(1024)],
  ['too many folders', layerOf([{ path: 'a', type: '2', target: 'b'.repeat(3000) }])],
])('an endless layer is refused: %s', async (message, layer) => {
  // A header without pax records and without a name is the quickest to read.
  const entry = layer.subarray(0, -TAR_END.length).fill(0, 0, 3);
  async function* repeat() {
    for (;;) yield entry;
  }
  const drain = async () => {
    for await (const _chunk of filterLayer(repeat(), () => undefined));
  };
  await expect(drain()).rejects.toThrow(message);
});

test('layers/complete-or-absent: a layer survives a power cut right after it is unpacked', async () => {
  const disk = await VolatileDisk.create(join(folder, 'disk'));
  const store = join(folder, 'store');
  mkdirSync(store);
  execFileSync('sh', ['-c', disk.mountScript(store)]);
  try {
    for (const loss of ['everything', 'content'] as const) {
      const image = await writeImage(folder, [{ path: 'a', text: loss }]);
      const [layer] = await new LayerStore(store).unpack(image, null);
      await disk.cutPower(store, loss);
      execFileSync('umount', [store]);
      await disk.untilUnmounted();
      execFileSync('sh', ['-c', disk.mountScript(store)]);
      expect(readFileSync(`${layer}/a`, 'utf8')).toBe(loss);
    }
  } finally {
    execFileSync('umount', [store]);
  }
});
