/** This checkout starts on the data directories of the real commit 03d7791. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import type { AuthorityView } from '../../../src/services/authority/core/schema.ts';
import {
  addWorker,
  applyAll,
  applyProbe,
  createOldFleet,
  FORMAT_2_COMMIT,
  manifest,
  ORCHESTRATORS,
  readOldFleet,
  readStarts,
  SETTINGS,
  service,
  startOldFleet,
  switchTo,
  till,
} from '../../compatibility/format-2-fleet.ts';
import {
  addOrchestrator,
  createDeployment,
  run,
  unpack,
  WAIT_MS,
} from '../../compatibility/recordings.ts';
import { Deployment } from '../../rig/deployment.ts';
import { startDockerRig } from '../../rig/docker.ts';
import { BUILD_LIMIT_MS, buildCommit } from '../../rig/earlier-release.ts';
import { ensureBuilt } from '../../rig/tendril-process.ts';

const LONG_MS = 400_000;
const RUNNING = ['ulm/till.1', 'graz-1/till.1', 'graz-1/ledger.1'];

let oldProgram = '';
beforeAll(async () => {
  await ensureBuilt();
  oldProgram = (await buildCommit(FORMAT_2_COMMIT)).program;
}, BUILD_LIMIT_MS);

async function openRecorded(): Promise<Deployment> {
  const archive = await readOldFleet();
  const fleet = await createDeployment();
  onTestFinished(() => fleet.abandon());
  unpack(archive, fleet);
  for (const node of ORCHESTRATORS) await addOrchestrator(fleet, node);
  addWorker(fleet);
  return fleet;
}

test(
  'after a power cut, each role starts offline on its data, and then follows its parent',
  async () => {
    const fleet = await openRecorded();
    const recorded = RUNNING.map((volume) => readStarts(fleet, volume));
    const expected = recorded.map((starts) => [...starts, starts.at(-1)]);
    const readAll = () => RUNNING.map((volume) => readStarts(fleet, volume));
    for (const name of ['ulm', 'graz-1']) await fleet.node(name).start();
    await expect.poll(readAll, { timeout: WAIT_MS }).toEqual(expected);
    for (const name of ['graz', 'root']) await fleet.node(name).start();
    await fleet.enter(fleet.root, 'root');
    await fleet.running('root', 'till', 2, WAIT_MS);
    await applyProbe(fleet);

    const applied = await applyAll(fleet, [...SETTINGS, till('2')]);
    expect(applied.match(/unchanged/g), applied).toHaveLength(SETTINGS.length + 1);
    expect(readAll()).toEqual(expected);
    expect(await run(fleet, 'object get menu -')).toBe('tea=3');
    expect(await run(fleet, 'get volumes')).not.toMatch(/missing|unknown/);
    const token = readFileSync(join(fleet.directory, 'sam.token'), 'utf8');
    expect(await run(fleet, `whoami --token ${token}`)).toMatch(/sam.*on-call/s);
    expect(fleet.root.log).toContainEqual(
      expect.objectContaining({ msg: 'not imported from format 2', subject: 'service/ledger' }),
    );

    // Nothing but its volume sends the deleted service back to graz.
    await applyAll(fleet, [service('archive', {}), till('4')], '--wait');
    expect(readStarts(fleet, 'graz-1/archive.1')).toEqual(['1 EUR key tea=3', '1 EUR key tea=3']);
    expect(readStarts(fleet, 'ulm/till.1')).toEqual([...(expected[0] ?? []), '4 EUR key tea=3']);
  },
  LONG_MS,
);

test(
  'an imported CA is rotated, and a site that was offline catches up after two rotations',
  async () => {
    const fleet = await openRecorded();
    for (const name of ['root', 'graz', 'graz-1']) await fleet.node(name).start();
    await fleet.enter(fleet.root, 'root');
    const untilPending = (names: string[]) =>
      expect
        .poll(
          async () => {
            const view: AuthorityView = JSON.parse(await run(fleet, 'authority status -o json'));
            return view.pending.map(({ name }) => name);
          },
          { timeout: WAIT_MS },
        )
        .toEqual(names);
    const readCa = (name: string) =>
      readFileSync(join(fleet.node(name).directory, 'documents/parent-ca.pem'), 'utf8');
    const imported = readCa('ulm');
    await expect.poll(() => run(fleet, 'get sites'), { timeout: WAIT_MS }).toMatch(/graz +healthy/);
    await run(fleet, 'backup setup --key recovery.key --to graz');
    for (const _ of [1, 2]) {
      await run(fleet, 'authority rotate');
      await untilPending(['ulm']);
    }
    await fleet.node('ulm').start();
    await untilPending([]);
    expect(readCa('ulm')).toBe(readCa('graz'));
    expect(readCa('ulm')).not.toBe(imported);
    expect(new Date(new X509Certificate(readCa('ulm')).validTo).getUTCFullYear()).toBe(9999);

    // The secret was sealed with the imported key.
    await applyAll(fleet, [till('4')], '--wait');
    for (const volume of ['ulm/till.1', 'graz-1/till.1'])
      expect(readStarts(fleet, volume).at(-1)).toBe('4 EUR key tea=3');
  },
  LONG_MS,
);

test(
  'an instance waits for a volume that is gone at the import, and starts once it is back',
  async () => {
    const fleet = await openRecorded();
    const [folder, away] = ['ulm/volumes/till.1', 'away'].map((one) => join(fleet.directory, one));
    const recorded = readStarts(fleet, 'ulm/till.1');
    renameSync(`${folder}/data`, `${away}`);
    await fleet.node('ulm').start();
    await fleet.enter(fleet.node('ulm'), 'ulm');
    const listVolumes = () => run(fleet, 'get volumes', 'ulm');
    await expect.poll(listVolumes, { timeout: WAIT_MS }).toMatch(/missing/);
    await fleet.running('ulm', 'local', 2, WAIT_MS);
    expect(existsSync(`${folder}/data`)).toBe(false);
    renameSync(`${away}`, `${folder}/data`);
    await expect
      .poll(() => readStarts(fleet, 'ulm/till.1'), { timeout: 2 * WAIT_MS })
      .toEqual([...recorded, recorded.at(-1)]);
  },
  LONG_MS,
);

test(
  'a running fleet is upgraded one machine at a time, and no instance restarts',
  async () => {
    const old = await startOldFleet();
    onTestFinished(() => old.abandon());
    const listPids = () => old.instanceProcesses().map(({ pid }) => pid);
    const [pids, starts] = [listPids(), RUNNING.map((volume) => readStarts(old, volume))];
    // ulm first has an old parent, and graz and its worker have a new one.
    for (const name of ['ulm', 'root', 'graz', 'graz-1']) {
      const sinceMs = Date.now();
      await switchTo(old.node(name));
      // Each pair of versions meets before the next machine is upgraded.
      const child = old.node({ root: 'graz', graz: 'graz-1' }[name] ?? name);
      const hasMet = () =>
        child.log.some(
          ({ connected, msg, problem, time }) =>
            Date.parse(String(time)) > sinceMs &&
            String(msg).startsWith('link to') &&
            (name === 'ulm' ? /certificate/.test(String(problem)) : connected),
        );
      await old.until(`${child.name} has met its parent`, hasMet, WAIT_MS);
    }
    const fleet = new Deployment(old.directory, { env: old.env });
    await applyProbe(fleet);
    expect(pids).toHaveLength(5);
    expect(listPids()).toEqual(expect.arrayContaining(pids));
    expect(RUNNING.map((volume) => readStarts(old, volume))).toEqual(starts);
    await old.root.kill();
    old.root.program = oldProgram;
    await expect(old.root.start()).rejects.toThrow('has format 5');
  },
  LONG_MS,
);

test(
  'a container is adopted, and keeps its volume when it is replaced',
  async () => {
    const engine = await startDockerRig({ own: true });
    onTestFinished(() => engine.stop());
    await engine.makeBusyboxImage('shop:1');
    const { fleet: old, program } = await createOldFleet({ DOCKER_HOST: engine.dockerHost });
    onTestFinished(() => old.abandon());
    const init = { flags: ['--name', 'root'], program };
    await (await addOrchestrator(old, { name: 'root', parent: null }, init)).start();
    const spec = {
      runtime: 'container',
      image: 'shop:1',
      imagePullPolicy: 'never',
      command: ['sh', '-c', 'echo start >> /data/starts; exec sleep 1000000'],
      volumes: [{ name: 'data', path: '/data' }],
      update: { provenAfter: '1s' },
      stopGrace: '1s',
    };
    const documents = [manifest('Namespace', 'shop', {}), manifest('Service', 'db', spec, 'shop')];
    await applyAll(old, documents, '--wait');
    const container = await engine.docker('ps', '--quiet');
    await switchTo(old.root);
    const fleet = new Deployment(old.directory, { env: old.env });
    await applyProbe(fleet);
    expect(await engine.docker('ps', '--quiet')).toBe(container);
    // Today's configuration differs, so the container is created again after a reboot.
    await old.root.kill();
    await engine.docker('kill', container);
    await old.root.start();
    await expect.poll(() => engine.docker('ps', '--quiet'), { timeout: WAIT_MS }).not.toBe('');
    await run(fleet, 'restart db --namespace shop --wait');
    expect(
      await engine.docker('exec', await engine.docker('ps', '--quiet'), 'cat', '/data/starts'),
    ).toBe('start\nstart\nstart');
  },
  LONG_MS,
);
