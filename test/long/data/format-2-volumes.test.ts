/** What containers of the real commit 03d7791 have written to the `VOLUME`s of their image. */
import { execFileSync, spawnSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import {
  applyAll,
  createOldFleet,
  FORMAT_2_COMMIT,
  manifest,
} from '../../compatibility/format-2-fleet.ts';
import { addOrchestrator, run, WAIT_MS } from '../../compatibility/recordings.ts';
import { Deployment } from '../../rig/deployment.ts';
import { type EngineRig, startDockerRig, writeBusyboxTar } from '../../rig/docker.ts';
import { BUILD_LIMIT_MS, buildCommit } from '../../rig/earlier-release.ts';
import { startPodmanRig } from '../../rig/podman.ts';
import { ensureBuilt, PROGRAM, SERIAL_FLAGS } from '../../rig/tendril-process.ts';

const LONG_MS = 400_000;
const ENGINES = { Docker: () => startDockerRig({ own: true }), Podman: () => startPodmanRig() };
const WRITE = `cd /db; mkdir base; head -c 3000000 /dev/urandom > base/rows; ln base/rows same
ln -s base/rows link; chown -hR 70:71 .; chmod 700 .; echo wal > /wal/1`;
const DESCRIBE = `cd /db; stat -c '%N %u:%g %a %h %Y' base/rows same link; stat -c '%u:%g %a' .
sha256sum base/rows; cat /wal/1 starts`;

beforeAll(async () => {
  await ensureBuilt();
  await buildCommit(FORMAT_2_COMMIT);
  // Mounts are shared under systemd. Otherwise Docker makes its folder a mount of its own.
  const disk = mkdtempSync('/tmp/disk-');
  execFileSync('mount', ['--bind', '--make-shared', disk, disk]);
  vi.stubEnv('TMPDIR', disk);
  return () => {
    vi.unstubAllEnvs();
    execFileSync('umount', ['--lazy', disk]);
    rmSync(disk, { recursive: true });
  };
}, BUILD_LIMIT_MS);

/** Its `db` has two `VOLUME`s with data. With `diskSize`, its volumes are on another disk. */
async function startOldShop(engine: EngineRig, diskSize?: string) {
  onTestFinished(() => engine.stop());
  const archive = join(tmpdir(), 'image.tar');
  await writeBusyboxTar(mkdtempSync(join(tmpdir(), 'image-')), archive);
  await engine.docker('import', '--change', 'VOLUME ["/db", "/wal"]', archive, 'db:1');
  const { fleet: old, program } = await createOldFleet({ DOCKER_HOST: engine.dockerHost });
  const disk = join(old.directory, 'root/volumes');
  onTestFinished(() => old.abandon());
  const init = { flags: ['--name', 'root'], program };
  const node = await addOrchestrator(old, { name: 'root', parent: null }, init);
  await node.start();
  if (diskSize) {
    mkdirSync(disk, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${diskSize}`, 'tmpfs', disk]);
    onTestFinished(() => void execFileSync('umount', ['--lazy', disk]));
  }
  const spec = {
    runtime: 'container',
    image: 'db:1',
    imagePullPolicy: 'never',
    command: ['sh', '-c', 'printf . >> /db/starts; exec sleep 1000000'],
    update: { provenAfter: '1s' },
    stopGrace: '1s',
  };
  const documents = [manifest('Namespace', 'shop', {}), manifest('Service', 'db', spec, 'shop')];
  await applyAll(old, documents, '--wait');
  const findContainer = () => engine.docker('ps', '--quiet');
  const exec = async (script: string) =>
    engine.docker('exec', await findContainer(), 'sh', '-c', script);
  await exec(WRITE);
  const data = await exec(DESCRIBE);
  await node.kill();
  node.program = PROGRAM;
  const fleet = new Deployment(old.directory, { env: old.env });
  const untilRestarted = (times: number) =>
    expect.poll(() => exec(DESCRIBE), { timeout: WAIT_MS }).toBe(data + '.'.repeat(times));
  return { disk, exec, findContainer, fleet, node, oldProgram: program, untilRestarted };
}

test.each(['Docker', 'Podman'] as const)(
  'a container of %s runs on, and its successor has what it wrote before and after the import',
  async (name) => {
    const { exec, findContainer, fleet, node, untilRestarted } = await startOldShop(
      await ENGINES[name](),
    );
    const container = await findContainer();
    await node.start(SERIAL_FLAGS);
    await expect
      .poll(() => run(fleet, 'get volumes --namespace shop'), { timeout: WAIT_MS })
      .toContain('db/image-volumes');
    expect(await findContainer()).toBe(container);
    await exec('echo late > /wal/2');
    await run(fleet, 'restart db --namespace shop --wait');
    expect(await findContainer()).not.toBe(container);
    await untilRestarted(1);
    expect(await exec('cat /wal/2')).toBe('late');
  },
  LONG_MS,
);

/** Imports a data directory, and is killed after the first step that no earlier run has reached. */
const IMPORT_ONE_STEP = `
import { writeSync } from 'node:fs';
import { openDataDirectory } from './src/adapters/file-store/data-directory.ts';
import { FileStore } from './src/adapters/file-store/store.ts';
import { systemClock as clock } from './src/adapters/system-clock/clock.ts';
import { migrateDirectory } from './src/migrations/migrate-directory.ts';
import { silentLogger } from './src/ports/logger.ts';
import { readProfile } from './src/server/up/profile.ts';
const [path, dockerHost, ...reached] = process.argv.slice(1);
const debug = (_, step) => {
  if (reached.includes(step)) return;
  writeSync(1, step);
  process.kill(process.pid, 'SIGKILL');
};
const directory = await openDataDirectory(path);
const profile = await readProfile(new FileStore(path + '/documents'));
const init = { directory, dockerHost, isOnTrial: false, profile };
await migrateDirectory({ clock, logger: { ...silentLogger, debug } }, init);
await directory.release();`;

test.each([
  ['the same disk', undefined, 0],
  ['another disk', '16m', 2],
])(
  'conversion/image-data-stays-whole: the import to %s is cut off after each step',
  async (_, diskSize, copies) => {
    const engine = await ENGINES.Docker();
    const { disk, findContainer, node, untilRestarted } = await startOldShop(engine, diskSize);
    const steps: string[] = [];
    for (;;) {
      const words = ['-e', IMPORT_ONE_STEP, node.directory, engine.dockerHost, ...steps];
      const { signal, status, stderr, stdout } = spawnSync(process.execPath, words);
      if (status === 0) break;
      expect(signal, String(stderr)).toBe('SIGKILL');
      steps.push(String(stdout));
      if (!steps.some((step) => step.includes('no longer starts')))
        for (const file of globSync(`${disk}/**/*.copy/same`)) rmSync(file); // a partial copy
    }
    const count = (step: RegExp) => steps.filter((one) => step.test(one)).length;
    expect([count(/copied \//), count(/renamed .*image-volumes/)]).toEqual([copies, 2]);
    expect((await findContainer()) === '').toBe(copies > 0);
    await engine.halt();
    await engine.resume();
    await node.start(SERIAL_FLAGS);
    await untilRestarted(1);
    expect(await engine.docker('volume', 'ls', '--quiet')).toBe('');
  },
  LONG_MS,
);

test(
  'without its engine or without space, the import is refused, and the container keeps its data',
  async () => {
    const engine = await ENGINES.Docker();
    const { disk, node, oldProgram, untilRestarted } = await startOldShop(engine, '1m');
    await expect(node.start(SERIAL_FLAGS)).rejects.toThrow('No space left');
    await untilRestarted(1);
    await engine.halt();
    await expect(node.start(SERIAL_FLAGS)).rejects.toThrow('start the engine');
    await engine.resume();
    node.program = oldProgram;
    await node.start();
    await untilRestarted(2);
    await node.kill();
    execFileSync('mount', ['-o', 'remount,size=16m', disk]);
    node.program = PROGRAM;
    await node.start(SERIAL_FLAGS);
    await untilRestarted(3);
  },
  LONG_MS,
);
