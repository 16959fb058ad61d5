/** Shared volumes, subpaths, seeds, created host folders and file modes, with real engines. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { FileStore } from '../../../src/adapters/file-store/store.ts';
import { FileVolumeFolders } from '../../../src/adapters/native/volume-folders.ts';
import { checkCreatedContainer } from '../../../src/adapters/oci/created-container.ts';
import { containerName } from '../../../src/adapters/shared/containers/container-settings.ts';
import { systemClock } from '../../../src/adapters/system-clock/clock.ts';
import { type InstanceBlob, writeFolder } from '../../../src/core/model/spec/artifact.ts';
import { serviceSpecSchema } from '../../../src/core/model/spec/service.ts';
import { NodeVolumes } from '../../../src/data/node/node-volumes.ts';
import { createVolumeHook } from '../../../src/data/node/volume-hook.ts';
import { ArtifactFiles } from '../../../src/features/artifacts/node/artifact-files.ts';
import { containerFixture } from '../../conformance/container-fixture.ts';
import { useOciRig } from '../../conformance/oci-fixture.ts';
import { RuntimeNode } from '../../conformance/runtime-node.ts';
import { moveDeep } from '../../rig/deep-folders.ts';
import { type EngineRig, startDockerRig } from '../../rig/docker.ts';
import { inOwnNetwork } from '../../rig/own-network.ts';
import { startPodmanRig } from '../../rig/podman.ts';

const IMAGE = 'tendril-storage:1';

/** Undefined without an engine. */
let rig: EngineRig | undefined;
let directory: string;
let node: RuntimeNode;
let artifacts: ArtifactFiles;

/** Starts an instance of a service, and returns a function that runs scripts in it. */
async function start(service: string, fields: object, blobs: readonly InstanceBlob[] = []) {
  const base = { runtime: 'container', image: IMAGE, command: ['sleep', '1000000'] };
  const spec = serviceSpecSchema.parse({ ...base, ...fields });
  const assignment = { id: `${service}-1`, service, spec };
  const folders = new FileVolumeFolders((path) => new FileStore(path), directory);
  const hook = createVolumeHook(
    new NodeVolumes({
      clock: { elapsedMs: () => 0 },
      folders,
      assignments: () => [],
      changed: () => undefined,
    }),
  );
  const placed = await artifacts.place(blobs, true);
  const initial = { assignment, hostPorts: {}, address: '127.0.0.1', artifacts: placed };
  const request = (await hook.prepare?.(initial, () => undefined)) ?? initial;
  node.started.add(assignment.id);
  await node.runtime.start(request);
  return async (script: string) => (await node.execute(request, script)).lines.join(' ');
}

const keep = (text: string) => artifacts.keep(() => Readable.from([Buffer.from(text)]));
const shared = (path: string, more: object = {}) => ({
  volumes: [{ name: 'media', owner: 'shop', path, ...more }],
});

async function sharesVolume(): Promise<void> {
  const first = await start('first', shared('/bin2'));
  // With /bin hidden, the container has no program.
  await expect(start('plain', shared('/bin', { noCopy: true }))).rejects.toThrow();
  expect(await first('ls /bin2 | wc -l')).toBe('0');
  // The image has files in /bin, which the running container must see, too.
  const second = await start('second', shared('/bin'));
  await second('echo hello >/bin/note');
  expect(await first('cat /bin2/note; ls /bin2/sleep')).toBe('hello /bin2/sleep');
}

async function mountsSubpaths(): Promise<void> {
  const part = (service: string, subpath: string) => start(service, shared('/p', { subpath }));
  const fields = { runtime: 'container', image: IMAGE, ...shared('/p', { subpath: 'a' }) };
  const assignment = { id: 'a-1', service: 'a', spec: serviceSpecSchema.parse(fields) };
  await node.runtime.stage?.({ assignment });
  const whole = await start('whole', shared('/all'));
  await (await part('a', 'new/deep'))('echo hello >/p/note');
  expect(await whole('cat /all/new/deep/note')).toBe('hello');
  await whole(`ln -s ${directory} /all/out; ln -s ../.. /all/up`);
  for (const [at, subpath] of ['out', 'out/made', 'up', 'up/made'].entries())
    await expect(part(`bad${at}`, subpath), subpath).rejects.toThrow('is a link');
  for (const made of ['made', 'volumes/made'])
    expect(existsSync(join(directory, made))).toBe(false);
  // Neither the engine nor a restart of the container may follow a new link.
  await whole(`mv /all/new/deep /all/kept; ln -s ${directory} /all/new/deep`);
  const container = await rig?.docker('ps', '-q', '--filter', 'name=-a-1$');
  expect(await text(node.runtime.readFile('a-1', '/p/note'))).toBe('hello\n');
  if (rig) expect(await rig.docker('cp', `${container}:/p/note`, '-')).toContain('hello');
  await node.runtime.stop('a-1', 0);
  await expect(part('a', 'new/deep')).rejects.toThrow('is a link');
  await whole('rm /all/new/deep');
  expect(await (await part('a', 'new/deep'))('touch /p/fresh; ls /p')).toBe('fresh');
  if (rig) expect(await rig.docker('ps', '-q', '--filter', 'name=-a-1$')).toBe(container);
  expect(await (await part('b', 'kept/note'))('cat /p')).toBe('hello');
  const mounts = () => readFileSync('/proc/self/mountinfo', 'utf8');
  expect(mounts()).toContain(containerName(node.uid, 'b-1'));
  await node.restart();
  await node.runtime.list();
  await node.runtime.remove('b-1');
  expect(mounts()).not.toContain(containerName(node.uid, 'b-1'));
  expect(readFileSync(join(directory, 'volumes/shop/media/kept/note'), 'utf8')).toBe('hello\n');
}

async function outlastsDeepSubpath(engine: string): Promise<void> {
  const till = await start('till', {});
  // The refusal lasts as long as this process, so each engine needs its own namespace.
  const service = `${engine.toLowerCase().replace(' ', '-')}_deep`;
  const part = shared('/p', { subpath: 'moved' });
  const hostile = await start(service, part);
  const folder = execFileSync('find', [join(directory, 'volumes'), '-name', 'moved']);
  const removeTree = moveDeep(String(folder).trim());
  try {
    expect(longestMountLine()).toBeGreaterThan(65_536);
    await expect(checkCreatedContainer(process.pid, { linux: {}, mounts: [] })).rejects.toThrow(
      'a mounted folder was replaced',
    );
    expect(await till('echo open')).toBe('open');
    await start('db', {});
    expect(longestMountLine()).toBeLessThan(65_536);
    expect(await hostile('touch /p/kept; ls /p')).toBe('kept');
  } finally {
    removeTree();
  }
  await expect(start(`${service}2`, part)).rejects.toThrow('too deep');
  await start('honest', shared('/p', { subpath: 'a' }));
}

function longestMountLine(): number {
  const lines = readFileSync('/proc/self/mountinfo', 'latin1').split('\n');
  return Math.max(...lines.map((line) => line.length));
}

async function takesAccessFromImage(): Promise<void> {
  const volumes = [
    { name: 'plain', path: '/etc' },
    { name: 'filled', path: '/bin', accessFromImage: true },
    { name: 'absent', path: '/new', accessFromImage: true },
  ];
  expect(await (await start('web', { volumes }))('stat -c %a /etc /bin /new')).toBe('777 755 755');
  const exact = shared('/new', { accessFromImage: true });
  await (await start('setup', exact))('chmod 770 /new');
  expect(await (await start('app', exact))('stat -c %a /new')).toBe('770');
}

async function createsHostFolder(): Promise<void> {
  const source = join(directory, 'srv/data');
  const fields = { mounts: [{ source, target: '/d', create: true, propagation: 'private' }] };
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: IMAGE, ...fields });
  await node.runtime.stage?.({ assignment: { id: 'db-1', service: 'db', spec } });
  expect(existsSync(source)).toBe(false);
  await (await start('db', fields))('touch /d/rows');
  expect(readdirSync(source)).toEqual(['rows']);
  if (!rig) return;
  const name = await rig.docker('ps', '-q', '--filter', 'name=db-1');
  expect(await rig.docker('inspect', name.trim())).toMatch(/"Propagation": "private"/);
}

async function keepsModes(): Promise<void> {
  const file = await keep('text');
  const list = await keep(writeFolder([{ ...file, path: 'sub/f', mode: 0o640, uid: 7, gid: 8 }]));
  const folder = { ...list, folder: true, name: 'folder' };
  const run = await start(
    'web',
    { user: '7', files: [{ path: '/f', text: '', mode: '0750', uid: 5, gid: 6 }], ...shared('/v') },
    [
      { ...folder, path: '/folder' },
      { ...folder, path: '/v', isSeed: true },
      { ...file, folder: false, name: 'one', path: '/one', mode: 0o400, uid: 7 },
    ],
  );
  expect(await run('stat -c %a.%u.%g /f /folder/sub/f /v/sub/f /one')).toBe(
    '750.5.6 640.7.8 640.7.8 400.7.0',
  );
  expect(await run('echo more >>/v/sub/f; cat /v/sub/f /one')).toBe('textmore text');
  // A process could write to a file of its own, so it gets the read-only blob.
  const [plain = expect.fail()] = await artifacts.place([{ ...folder, path: 'folder' }]);
  expect(statSync(join(plain.source, 'sub/f'))).toMatchObject({ uid: 0, mode: 0o100555 });
}

function defineTests(engine: string, startRig?: () => Promise<EngineRig>): void {
  describe(engine, () => {
    const oci = startRig ? undefined : useOciRig(IMAGE);
    beforeAll(async () => {
      rig = await startRig?.();
      await rig?.makeBusyboxImage(IMAGE);
    });
    afterAll(() => rig?.stop());

    beforeEach(async () => {
      directory = mkdtempSync(join(tmpdir(), 'tendril-storage-'));
      const components = { clock: systemClock, sources: () => [], used: () => [] };
      artifacts = new ArtifactFiles(components, directory);
      node = new RuntimeNode(
        containerFixture(rig ?? oci ?? expect.fail(), IMAGE),
        directory,
        `uid-${performance.now()}`,
      );
      await node.open();
    });
    afterEach(async () => {
      await node.dispose();
      rmSync(directory, { recursive: true });
    });

    test('an image fills a shared volume that another service has mounted', sharesVolume);
    test('docker/subpath-stays-inside', mountsSubpaths);
    test('docker/no-overlong-mounts', () => outlastsDeepSubpath(engine));
    test('with accessFromImage, a volume is not writable for all users', takesAccessFromImage);
    test('a start creates a host folder, but staging does not', createsHostFolder);
    test('files, artifacts and seeds have exact modes and owners', keepsModes);
  });
}

// The inner run also has its own mounts, so an overlong one cannot disturb other tests.
inOwnNetwork(
  'containers get their storage with Docker, with Podman, and without an engine',
  import.meta.filename,
  () => {
    defineTests('Docker', startDockerRig);
    defineTests('no engine');
    defineTests('Podman', startPodmanRig);
  },
);
