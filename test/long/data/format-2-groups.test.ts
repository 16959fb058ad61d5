/** Imports orchestrators of the real commit 03d7791 with replicas, etcd or formed clusters. */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import {
  applyAll,
  applyProbe,
  createOldFleet,
  FORMAT_2_COMMIT,
  forceSnapshot,
  manifest,
  readStarts,
  switchTo,
} from '../../compatibility/format-2-fleet.ts';
import { addOrchestrator, run, WAIT_MS } from '../../compatibility/recordings.ts';
import { Deployment } from '../../rig/deployment.ts';
import { BUILD_LIMIT_MS, buildCommit } from '../../rig/earlier-release.ts';
import { Etcd, logFlagsOf } from '../../rig/etcd.ts';
import { ensureBuilt } from '../../rig/tendril-process.ts';

const LONG_MS = 400_000;

beforeAll(async () => {
  await ensureBuilt();
  await buildCommit(FORMAT_2_COMMIT);
}, BUILD_LIMIT_MS);

/** Each start adds a line to the file `starts` in its volume. */
const database = (name: string, placement: object) =>
  manifest('Service', name, {
    runtime: 'process',
    command: ['sh', '-c', 'echo start >> data/starts; exec sleep 1000000'],
    volumes: [{ name: 'data', path: 'data' }],
    update: { provenAfter: '1s' },
    placement,
  });

/** Starts `root`, whose flags other voters get too, and joins the others to it in `role`. */
async function startOld(rootFlags: string[], role = '', others: string[] = []) {
  const { fleet: old, program } = await createOldFleet();
  onTestFinished(() => old.abandon());
  for (const name of ['root', ...others]) {
    const flags = ['--name', name];
    if (name === 'root') flags.push(...rootFlags);
    else {
      const token = (await run(old, `token create --role ${role}`)).trim();
      flags.push('--join', `https://127.0.0.1:${old.root.port}`, '--token', token);
      if (role === 'voter') flags.push('--role', role, ...rootFlags);
    }
    await (await addOrchestrator(old, { name, parent: null }, { flags, program })).start();
  }
  return { fleet: new Deployment(old.directory, { env: old.env }), old, program };
}

/** The replicas that are not known to be offline, such as `n2 voter`. */
async function listRoles(fleet: Deployment, flags = ''): Promise<string[]> {
  const table = (await run(fleet, `${flags}get replicas`)).replace(' leader ', ' voter ');
  const rows = table.matchAll(/^(\S+) +(voter|learner) +(?:connected|-) /gm);
  return [...rows].map(([, name, role]) => `${name} ${role}`).sort();
}

function untilRoles(fleet: Deployment, expected: string) {
  return expect.poll(() => listRoles(fleet), { timeout: WAIT_MS }).toEqual(expected.split(', '));
}

test.each(['their own logs', 'etcd'])(
  'three voters with %s are refused, and are imported with their data once two are learners',
  async (log) => {
    const etcd = log === 'etcd' ? await Etcd.start({ tls: true, auth: true }) : null;
    onTestFinished(() => etcd?.stop());
    const { fleet, old, program } = await startOld(etcd ? logFlagsOf(etcd) : [], 'voter', [
      'n2',
      'n3',
    ]);
    const refuse = async (name: string) => {
      await expect(switchTo(old.node(name))).rejects.toThrow('tendril node demote');
      old.node(name).program = program;
      await old.node(name).start();
    };
    await untilRoles(old, 'n2 voter, n3 voter, root voter');
    await applyAll(old, [database('db', { node: 'n2' })], '--wait');
    await refuse('n2');
    await untilRoles(old, 'n2 voter, n3 voter, root voter');
    for (const name of ['n2', 'n3']) await run(old, `node demote ${name}`);
    await untilRoles(old, 'n2 learner, n3 learner, root voter');

    await (etcd ? refuse('n2') : switchTo(old.node('n2')));
    await applyAll(old, [manifest('Config', 'late', { data: { A: 'b' } })]);
    for (const name of ['root', 'n3', 'n2']) await switchTo(old.node(name));
    await untilRoles(fleet, 'n2 learner, n3 learner, root voter');
    for (const name of ['n2', 'n3']) await run(fleet, `node promote ${name}`);
    await untilRoles(fleet, 'n2 voter, n3 voter, root voter');
    // In etcd, a voter has its role before it has the CA key.
    const hasKey = (name: string) =>
      existsSync(join(old.node(name).directory, 'documents/authority.sealed'));
    await expect.poll(() => ['n2', 'n3'].every(hasKey), { timeout: WAIT_MS }).toBe(true);
    await old.root.stop();
    await applyProbe(fleet, 1);
    expect(await run(fleet, 'get configs')).toContain('late');
    await run(fleet, 'restart db --wait');
    expect(readStarts(old, 'n2/db')).toHaveLength(2);
    if (etcd)
      expect(readFileSync(join(old.root.directory, 'format-2/etcd.json'), 'utf8')).toContain(
        'late',
      );
  },
  LONG_MS,
);

test.each(['snapshot', 'entries'])(
  'a formed cluster in the %s of its home keeps its members, its instance and its data',
  async (place) => {
    const { fleet, old, program } = await startOld(['--no-worker'], 'free', ['pi1', 'pi2', 'pi3']);
    const form = (by: Deployment, voters: number) => {
      const m1 = { nodes: { pi1: {}, pi2: {}, pi3: {} }, voters };
      const topology = manifest('Topology', 'milan', { regions: { north: { m1 } } });
      return applyAll(by, [topology], '--wait');
    };
    const untilVoters = (by: Deployment, flag: string, count: number) => {
      const countVoters = async () =>
        (await listRoles(by, `${flag} milan-north-m1 `)).filter((one) => /voter/.test(one)).length;
      return expect.poll(countVoters, { timeout: WAIT_MS }).toBe(count);
    };
    await form(old, 3);
    await untilVoters(old, '--cluster', 3);
    await applyAll(old, [database('db', {})], '--wait');
    await expect(switchTo(old.node('pi2'))).rejects.toThrow('set voters: 1');
    old.node('pi2').program = program;
    await old.node('pi2').start();
    await untilVoters(old, '--cluster', 3);
    await form(old, 1);
    await untilVoters(old, '--cluster', 1);
    if (place === 'snapshot') await forceSnapshot(old, 'root');

    const processes = old.instanceProcesses();
    for (const node of old.processes.values()) await switchTo(node);
    await expect.poll(() => run(fleet, 'get sites'), { timeout: WAIT_MS }).toMatch(/healthy +1\/1/);
    expect(await run(fleet, 'get topologies')).toMatch(/milan .* 1\/1 /);
    await form(fleet, 3);
    await untilVoters(fleet, '--site', 3);
    expect([processes.length, old.instanceProcesses()]).toEqual([1, processes]);
    await run(fleet, 'restart db --wait');
    const starts = globSync(`${old.directory}/*/volumes/db.1/data/starts`);
    expect(starts.map((path) => readFileSync(path, 'utf8'))).toEqual(['start\nstart\n']);
    // The cluster is open to new data.
    await applyAll(fleet, [database('other', {})], '--wait');
  },
  LONG_MS,
);
