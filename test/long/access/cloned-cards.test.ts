/** Follows docs/how-to/lost-boxes.md. Each box has its own address and process table. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { Network } from '../../rig/network.ts';
import { TendrilProcess } from '../../rig/tendril-process.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 120_000 });

const WAIT_MS = 90_000;
/** Killing `unshare` ends all processes of the box, as a power cut does. */
const OWN_MACHINE = [
  ...'unshare --pid --fork --kill-child --mount-proc --uts sh -c'.split(' '),
  'hostname raspberrypi && mount -t tmpfs none /run && mount -t tmpfs none /sys/fs/cgroup && exec "$@"',
  'sh',
];
let network: Network;
let edge: Deployment;

beforeEach(async () => {
  network = await Network.open();
  edge = await startDeployment({ network });
});

afterEach(async () => {
  await edge?.abandon();
  await network?.close();
});

async function tendril(words: string): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
  if (exitCode !== 0) throw new Error(stderr);
  return stdout.trim();
}

const untilShown = (words: string, pattern: RegExp) =>
  edge.until(`${words} shows ${pattern}`, async () => pattern.test(await tendril(words)), WAIT_MS);
const untilRefused = (box: TendrilProcess) =>
  edge.until(`${box.name} is refused`, () => box.tail(99).includes('identity_in_use'), WAIT_MS);
const untilSessions = (box: TendrilProcess, count: number) =>
  edge.until(`${box.name} has had ${count} sessions`, () => countSessions(box) === count, WAIT_MS);

function countSessions({ log }: TendrilProcess): number {
  const link = log.some(({ api }) => api) ? 'link to parent' : 'link to orchestrator';
  return log.filter(({ connected, msg }) => connected && msg === link).length;
}

/**
 * Waits until the till has sold for over a second, after which a power cut no longer counts as a
 * crash during its start. It must have been started `starts` times with this volume.
 */
async function untilSelling({ directory, name }: TendrilProcess, starts: number): Promise<void> {
  const volume = existsSync(join(directory, 'log')) ? 'volumes/till.1/data' : 'volumes/till/data';
  const read = (file: string) => readFileSync(join(directory, volume, file), 'utf8');
  const before = await edge.until(`${name} has sales`, () => read('sales'), WAIT_MS);
  await edge.until(`${name} sells`, () => read('sales').length > before.length + 7, WAIT_MS);
  expect(read('starts')).toHaveLength(starts);
}

/** The box's serial number is `sn-NAME`. */
async function addBox(name: string): Promise<TendrilProcess> {
  const host = await network.add(name);
  const directory = join(edge.directory, name);
  writeFileSync(`${directory}.serial`, `sn-${name}`);
  const box = new TendrilProcess({
    name,
    directory,
    port: 7443,
    link: null,
    place: { ...host, command: [...host.command, ...OWN_MACHINE] },
    firstFlags: [],
    flags: ['--serial-from', `${directory}.serial`, '--listen', `${host.address}:7443`],
    env: { ...edge.env, NODE_OPTIONS: '' },
  });
  edge.processes.set(name, box);
  return box;
}

async function joinFlags(role: string, at = edge.root, context = 'root') {
  const token = await tendril(`--context ${context} token create --role ${role} --uses 1`);
  const url = `https://${at.place?.address}:${at.port}`;
  const flags = [role === 'cluster' ? '--parent' : '--join', url, '--token', token];
  return ['voter', 'learner'].includes(role) ? [...flags, '--role', role] : flags;
}

test.each([
  ['Site', 'cluster'],
  ['Node', 'worker'],
] as const)('the card of a %s is copied, approved and moved', async (kind, role) => {
  const [a, b, spare] = [await addBox('a'), await addBox('b'), await addBox('spare')];
  await a.start(['--name', 'ulm', ...(await joinFlags(role))]);
  await edge.apply('root', 'till', {
    replicas: role === 'cluster' ? 'per-site' : 1,
    command: ['sh', '-c', 'printf x >>data/starts; while sleep 0.2; do echo >>data/sales; done'],
    volumes: [{ name: 'data', path: 'data' }],
  });
  await edge.running('root', 'till', 1, WAIT_MS);
  await untilSelling(a, 1);
  await a.kill();
  execFileSync('cp', ['-a', a.directory, b.directory]);
  await a.start();
  await untilSessions(a, 2);
  expect(await tendril('get enrolments -o name')).toBe('');

  await b.start();
  await untilRefused(b);
  const addresses = `${b.place?.address} .sn-b. is refused, because ${a.place?.address} .sn-a.`;
  await untilShown('events', new RegExp(addresses));
  await untilShown('status -o json', new RegExp(`${kind}Cloned:ulm[^}]+${addresses}`));
  for (const box of [a, b]) await untilSelling(box, 2);
  expect([a, b].map(countSessions)).toEqual([2, 0]);

  // enrolment/refusal-outlasts-session: everything loses power, and the copy is back first.
  for (const one of [a, b, edge.root]) await one.kill();
  b.log.length = 0;
  await edge.root.start();
  await b.start();
  await untilRefused(b);
  await a.start();
  await untilSessions(a, 3);

  expect(await tendril('node approve sn-b')).toContain('ulm approved');
  await untilRefused(a);
  await edge.running('root', 'till', 1, WAIT_MS);
  for (const box of [a, b]) await untilSelling(box, 3);
  expect([a, b].map(countSessions)).toEqual([3, 1]);

  // enrolment/refuse-only-on-proof: the dead box leaves a half-open connection behind.
  await network.unplug('b');
  await b.kill();
  execFileSync('mv', [b.directory, spare.directory]);
  await spare.start();
  await untilShown('status -o json', new RegExp(`${kind}Moved:ulm[^}]+from sn-b to .+sn-spare`));
  await tendril('node approve sn-spare');
  expect(await tendril('get enrolments')).not.toContain('sn-spare');
  await edge.running('root', 'till', 1, WAIT_MS);
  await untilSelling(spare, 4);
  expect(spare.tail(99)).not.toContain('identity_in_use');
  expect(await tendril('get volumes')).not.toMatch(/missing|lost/);
});

test('a change of leader among the voters of a site is neither a copy nor a move', async () => {
  const [a, b, c] = [await addBox('a'), await addBox('b'), await addBox('c')];
  await a.start(['--name', 'ulm', ...(await joinFlags('cluster'))]);
  await edge.enter(a, 'ulm');
  for (const box of [b, c])
    await box.start(['--name', box.name, ...(await joinFlags('voter', a, 'a'))]);
  const countPromotions = () =>
    [a, b, c].flatMap(({ log }) => log).filter(({ change }) => /is a voter$/.test(`${change}`))
      .length;
  await edge.until('both are voters', () => countPromotions() === 2, WAIT_MS);
  await tendril('--site ulm namespace create committed-after-the-promotions');
  await network.unplug('a');
  await edge.until('another voter connects', () => [b, c].some(countSessions), WAIT_MS);
  expect(await tendril('get enrolments -o name')).toBe('');
});

test('a restored root does not refuse a machine that was approved after its backup', async () => {
  const [a, b] = [await addBox('a'), await addBox('b')];
  await a.start(await joinFlags('worker'));
  await untilSessions(a, 1);
  execFileSync('cp', ['-a', a.directory, b.directory]);
  await b.start();
  await untilRefused(b);
  await tendril('backup setup --key recovery.key');
  await tendril('backup root.age');
  await tendril('node approve sn-b');
  await untilSessions(b, 1);
  for (const one of [a, edge.root]) await one.kill();
  rmSync(edge.root.directory, { recursive: true });
  const restore = await edge.cli(
    ...'restore root.age --key recovery.key --data-dir root'.split(' '),
  );
  expect(restore).toMatchObject({ exitCode: 0 });
  await edge.root.start();
  await untilShown('get enrolments', /has moved from sn-a/);
});

test.each(['worker', 'cluster', 'learner'] as const)(
  'a %s whose host name is taken joins with a suffix',
  async (role) => {
    const [a, b] = [await addBox('a'), await addBox('b')];
    await a.start(await joinFlags('worker'));
    const flags = await joinFlags(role);
    await expect(b.start([...flags, '--name', 'raspberrypi'])).rejects.toThrow('before it was up');
    await b.start(flags);
    const readName = () => b.log.findLast(({ msg }) => msg === 'up')?.name;
    const name = readName();
    expect(name).toMatch(/^raspberrypi-[0-9a-f]{6}$/);
    await b.kill();
    // Without its settings, the box is where a lost response would have left it.
    execFileSync('find', [b.directory, '-name', '*node.json*', '-delete']);
    await b.start(flags);
    expect(readName()).toBe(name);
  },
);
