/** `tendril upgrade` of this checkout, against fleets that run the real release 0.1.0. */
import { globSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { UpgradeClient } from '../../../src/features/upgrades/cli/upgrade-client.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { useEarlierRelease } from '../../rig/earlier-release.ts';
import { Group, startGroup } from '../../rig/group.ts';
import { buildPackage, changePackage } from '../../rig/packages.ts';
import { startCommand } from '../../rig/running-command.ts';
import { ensureBuilt } from '../../rig/tendril-process.ts';

const earlier = useEarlierRelease();
const program = () => earlier.program;
const { version: VERSION } = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../../package.json'), 'utf8'),
);
const LONG = { timeout: 900_000 };
const WAIT_MS = 90_000;

/** A node with the file `fail` in its data directory crashes when its trial is about to pass. */
const PRELUDE = `{
  const { existsSync } = await import('node:fs');
  const directory = process.argv[process.argv.indexOf('--data-dir') + 1];
  if (process.send && existsSync(directory + '/fail')) process.send = () => process.exit(1);
}`;

let folder: string;
let file: string;
beforeAll(async () => {
  await ensureBuilt();
  folder = mkdtempSync(join(tmpdir(), 'tendril-packages-'));
  const tarball = await buildPackage('npm', folder);
  file = await changePackage(tarball, { version: VERSION, prelude: PRELUDE });
}, LONG.timeout);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const upgradeWords = () => ['--context', 'root', 'upgrade', '--file', file];
const failMarkOf = (fleet: Deployment, name: string) => join(fleet.node(name).directory, 'fail');

async function upgrade(fleet: Deployment, ...flags: string[]) {
  const { exitCode, stderr, stdout } = await fleet.cli(...upgradeWords(), ...flags);
  const logs = [...fleet.processes.values()].map((one) => one.tail(8));
  return { exitCode, stdout, details: [stdout, stderr, ...logs].join('\n') };
}

function formatOf(fleet: Deployment, name: string): number {
  return JSON.parse(readFileSync(join(fleet.node(name).directory, 'format.json'), 'utf8')).format;
}

/** Resolves with a function that checks that the same processes still run, and no others. */
function watchInstances(fleet: Deployment, count: number): () => void {
  const processes = fleet.instanceProcesses();
  expect(processes).toHaveLength(count);
  return () => expect(fleet.instanceProcesses()).toEqual(processes);
}

async function expectRoles(group: Group, roles: Readonly<Record<string, string>>): Promise<void> {
  const { replicas } = await group.settled();
  expect(Object.fromEntries(replicas.map(({ name, role }) => [name, role]))).toEqual(roles);
}

/** Shows that each of these nodes takes orders, by running a new service there. */
async function expectObedience(fleet: Deployment, at: string, nodes: readonly string[]) {
  for (const node of nodes) {
    await fleet.apply(at, 'probe', { placement: { node } });
    expect(await fleet.running(at, 'probe', 1, WAIT_MS)).toMatchObject([{ node }]);
    await fleet.remove(at, 'probe');
  }
}

test(
  'one upgrade of a replicated root, a region, an offline site and one that fails',
  LONG,
  async () => {
    const group = await startGroup({ voters: 3, program });
    const { site: fleet } = group;
    onTestFinished(() => fleet.abandon());
    await fleet.addOrchestrator('south', 'root', false);
    const shops = { ulm: 'south', graz: 'root', kiel: 'root' };
    for (const [name, parent] of Object.entries(shops))
      await fleet.addOrchestrator(name, parent, true);
    for (const node of group.names)
      await fleet.apply('root', `on-${node}`, { placement: { node } });
    for (const node of group.names) await fleet.running('root', `on-${node}`, 1, WAIT_MS);
    const till = {
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name: 'till' },
      spec: {
        runtime: 'process',
        command: ['sh', '-c', 'echo sale >> data/sales; exec sleep 1d'],
        replicas: 'per-site',
        resources: { cpu: 0.1, memory: '32Mi' },
        volumes: [{ name: 'data', path: 'data' }],
        update: { provenAfter: '1s' },
      },
    };
    const apply = async (manifest: object) => {
      const words = ['--context', 'root', 'apply', '-f', '-', '--wait'];
      const { exitCode, stderr } = await fleet.cliWithInput(JSON.stringify(manifest), ...words);
      expect(exitCode, stderr).toBe(0);
    };
    await apply(till);
    // The root's own nodes count as a site.
    const expectUntouched = watchInstances(fleet, 7);
    const expectData = () => {
      for (const shop of Object.keys(shops)) {
        const files = globSync(join(fleet.node(shop).directory, 'volumes/**/sales'));
        expect(files.map((path) => readFileSync(path, 'utf8'))).toEqual(['sale\n']);
      }
    };

    await fleet.node('kiel').stop();
    writeFileSync(failMarkOf(fleet, 'graz'), '');
    const waves = join(fleet.directory, 'waves.yaml');
    writeFileSync(waves, JSON.stringify({ waves: [{ name: 'shops', maxFailed: '50%' }] }));
    const first = await upgrade(fleet, '--waves', waves);
    for (const path of ['south/ulm/ulm', 'south/south', 'root', 'n2', 'n3'])
      expect(first.stdout, first.details).toContain(
        `\n${path}: upgraded from 0.1.0 to ${VERSION}\n`,
      );
    expect(first.stdout).toContain('\nkiel: skipped: the whole site is offline\n');
    expect(first.stdout).toContain(`\ngraz/graz: failed: ${VERSION} ended with exit code 1, so`);
    expect(first.exitCode).toBe(1);
    await expectRoles(group, { root: 'voter', n2: 'voter', n3: 'voter' });
    expect((await fleet.api('graz').status()).software).toBe('0.1.0');
    expect([formatOf(fleet, 'graz'), formatOf(fleet, 'kiel')]).toEqual([4, 4]);
    expectUntouched();
    expectData();

    // Both sites with the earlier release follow the new root.
    await fleet.node('kiel').start();
    const { volumes: _volumes, ...stateless } = till.spec;
    await apply({
      ...till,
      metadata: { name: 'probe' },
      spec: { ...stateless, command: ['sleep', '1d'] },
    });
    await fleet.running('root', 'probe', 4, WAIT_MS);
    await fleet.remove('root', 'probe');

    rmSync(failMarkOf(fleet, 'graz'));
    const second = await upgrade(fleet);
    expect(second.stdout, second.details).toContain('\n2 upgraded, 5 unchanged\n');
    for (const name of fleet.processes.keys()) expect(formatOf(fleet, name), name).toBe(5);
    const volumes = await fleet.cli('--context', 'root', 'get', 'volumes');
    expect(volumes.stdout).toContain('till/data');
    expect(volumes.stdout).not.toMatch(/missing|unknown/);

    // The replicas that have rejoined can do without the one that converted the log.
    await fleet.root.stop();
    await expectObedience(fleet, await group.leader(), ['n2', 'n3']);
    expectUntouched();
    expectData();

    const backups = readdirSync(fleet.directory).filter((name) => name.endsWith('.age'));
    expect(backups).toHaveLength(1);
    const restored = join(fleet.directory, 'restored');
    const restore = await fleet.cli(
      'restore',
      ...backups,
      '--key',
      'recovery.key',
      '--data-dir',
      restored,
    );
    expect(restore.exitCode, restore.stderr).toBe(0);
  },
);

test('a root keeps its roles through failed trials and interruptions', LONG, async () => {
  const group = await startGroup({ voters: 3, learners: 1, program });
  const { site: fleet } = group;
  onTestFinished(() => fleet.abandon());
  const roles = { root: 'voter', n2: 'voter', n3: 'voter', n4: 'learner' };
  for (const node of group.names) await fleet.apply('root', `on-${node}`, { placement: { node } });
  for (const node of group.names) await fleet.running('root', `on-${node}`, 1, WAIT_MS);
  const expectUntouched = watchInstances(fleet, 4);

  for (const name of group.names) writeFileSync(failMarkOf(fleet, name), '');
  const failed = await upgrade(fleet);
  expect(failed.stdout, failed.details).toMatch(/\n\w+: failed: \S+ ended with exit code 1, so/);
  await expectRoles(group, roles);
  await expectObedience(fleet, 'root', group.names);
  expectUntouched();

  const leader = await group.leader();
  const { name: follower } =
    (await group.view(leader)).replicas.findLast(({ leads, role }) => !leads && role === 'voter') ??
    expect.fail();
  for (const name of group.names) if (name !== follower) rmSync(failMarkOf(fleet, name));
  const { log } = fleet.node(leader);
  log.length = 0;
  const awaitLog = (text: string) =>
    fleet.until(
      `${leader} logs ${text}`,
      () => log.some(({ msg }) => `${msg} `.startsWith(`${text} `)),
      WAIT_MS,
    );
  const interruptAt = async (text: string) => {
    const command = startCommand(fleet, ...upgradeWords());
    const logged = awaitLog(text);
    const exited = command.ended.then(() => expect.fail(JSON.stringify(command.said)));
    await Promise.race([logged, exited]).finally(command.interrupt);
  };
  await interruptAt('is becoming a learner');
  await interruptAt('starting a new version on trial');
  await awaitLog('up');
  await interruptAt('the version has passed its trial');
  await awaitLog('converted the data directory');
  await fleet.until(
    'it responds',
    () =>
      fleet
        .api(leader)
        .status()
        .catch(() => null),
    WAIT_MS,
  );
  // The other replicas still have the earlier release, but their nodes work.
  await expectObedience(fleet, leader, group.names);

  const partial = await upgrade(fleet);
  expect(partial.stdout, partial.details).toContain(`\n${follower}: failed: `);
  const { replicas } = await group.view(await group.leader());
  expect(replicas.find(({ name }) => name === follower)).toMatchObject({
    role: 'learner',
    wanted: 'voter',
  });

  // The replica that has failed knows only the first one as a voter, and another one now leads.
  const isPromoted = async () =>
    (await group.view(leader)).replicas.filter(({ role }) => role === 'voter').length === 2;
  await fleet.until('a second voter is back', isPromoted, WAIT_MS);
  await fleet.api(leader).setReplicaRole(leader, 'learner');
  await group.leader(leader);
  await fleet.api(leader).setReplicaRole(leader, 'voter');
  await fleet.until('the first voter is back', isPromoted, WAIT_MS);

  rmSync(failMarkOf(fleet, follower));
  const last = await upgrade(fleet);
  expect(last.exitCode, last.details).toBe(0);
  await expectRoles(group, roles);
  await expectObedience(fleet, 'root', group.names);
  expect((await fleet.cli('--context', 'root', 'get', 'roles')).stdout).not.toContain('upgrade');
  expectUntouched();
});

test.for(['standing', 'on-demand'])(
  'the offline replica of a site follows later: %s',
  LONG,
  async (leadership) => {
    const flags = (name: string) => (name === 'ulm' ? ['--leadership', leadership] : []);
    const fleet = await startDeployment({ flags, program });
    onTestFinished(() => fleet.abandon());
    await fleet.addOrchestrator('ulm', 'root', true);
    const group = new Group(fleet, 'ulm');
    await group.open();
    for (const name of ['u2', 'u3']) await group.join(name, 'voter');
    for (const node of group.names) await group.run(`on-${node}`, { placement: { node } });
    const expectUntouched = watchInstances(fleet, 3);

    // The earlier release demotes in the order of the ids, which would lose the majority here.
    const { replicas } = await group.settled();
    const { name: offline } = replicas.findLast(({ name }) => name !== 'ulm') ?? expect.fail();
    await fleet.node(offline).stop();
    await expectObedience(fleet, 'ulm', ['ulm']);
    const first = await upgrade(fleet);
    expect(first.stdout, first.details).toContain('\n3 upgraded, 1 skipped\n');
    expect(first.stdout).toContain(`\nulm/${offline}: skipped: it is offline\n`);

    await fleet.node(offline).start();
    const second = await upgrade(fleet);
    expect(second.stdout, second.details).toContain('\n1 upgraded, 3 unchanged\n');
    await expectRoles(group, { ulm: 'voter', u2: 'voter', u3: 'voter' });
    expectUntouched();

    // A replica that has rejoined also takes over the link to the parent.
    await fleet.node('ulm').stop();
    await fleet.apply('root', 'probe');
    await fleet.running('root', 'probe', 1, WAIT_MS);
  },
);

test('a formed cluster is upgraded once its topology has one voter', LONG, async () => {
  const fleet = await startDeployment({ program });
  onTestFinished(() => fleet.abandon());
  const nodes = { pi1: {}, pi2: {}, pi3: {} };
  for (const name of Object.keys(nodes)) await fleet.addNode(name, 'root', [], 'free');
  const formWith = async (voters: number) => {
    const spec = { regions: { north: { m1: { nodes, voters } } } };
    const manifest = {
      apiVersion: 'tendril/v1',
      kind: 'Topology',
      metadata: { name: 'milan' },
      spec,
    };
    const words = ['--context', 'root', 'apply', '-f', '-', '--wait'];
    const { exitCode, stderr } = await fleet.cliWithInput(JSON.stringify(manifest), ...words);
    expect(exitCode, stderr).toBe(0);
    const client = new UpgradeClient(fleet.api('root').transport);
    const isFormed = async () => {
      const replicas = await client.replicas(['milan-north-m1']).catch(() => []);
      return replicas.filter(({ role }) => role === 'voter').length === voters;
    };
    await fleet.until(`it has ${voters} voters`, isFormed, WAIT_MS);
  };
  await formWith(3);
  await fleet.apply('root', 'web', { replicas: 3 });
  await fleet.running('root', 'web', 3, WAIT_MS);
  const processes = fleet.instanceProcesses();
  const refused = await upgrade(fleet);
  expect(refused.stdout, refused.details).toContain('set voters: 1 in its topology');
  await formWith(1);
  const { details, exitCode } = await upgrade(fleet);
  expect(exitCode, details).toBe(0);
  await formWith(3);
  expect(fleet.instanceProcesses()).toEqual(processes);
});
