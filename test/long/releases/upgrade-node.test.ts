/** Signed upgrades that replace Node, at a one-box site with data (ADR 0045). */
import { copyFile, readFile, readlink, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { buildPackage, changePackage } from '../../rig/packages.ts';

vi.setConfig({ testTimeout: 600_000, hookTimeout: 600_000 });

/** The nodes of the tests already run on the Node of the packages. */
const OTHER_NODE = '26.13.0';
const WAIT_MS = 120_000;
let edge: Deployment;
let withoutNode: string;
let full: string;
let pinned = '';

beforeAll(async () => {
  const flags = (name: string) => (name === 'ulm' ? ['--upgrade-key', pinned] : []);
  edge = await startDeployment({ flags, wires: true });
  pinned = (await tendril('upgrade-key create own.key')).trim();
  await edge.addOrchestrator('ulm', 'root', true);
  await edge.apply('root', 'db', {
    replicas: 'per-site',
    volumes: [{ name: 'data', path: 'data' }],
  });
  withoutNode = await buildPackage('npm', edge.directory);
  full = await buildPackage('tarball', edge.directory, process.arch, OTHER_NODE);
  await edge.running('root', 'db', 1, WAIT_MS);
});

afterAll(() => edge?.close());

async function tendril(words: string): Promise<string> {
  const { exitCode, stderr, stdout } = await edge.cli('--context', 'root', ...words.split(' '));
  if (exitCode !== 0) throw new Error(stdout + stderr);
  return stdout;
}

const upgrade = (file: string, key = 'own.key') =>
  tendril(`upgrade --file ${file}${key && ` --key ${key}`}`);
const findExecutable = () => readlink(`/proc/${edge.node('ulm').pid}/exe`);

async function cutPower(meanwhile?: () => Promise<void>): Promise<void> {
  await edge.node('ulm').powerCut();
  await meanwhile?.();
  await edge.node('ulm').start();
  await edge.until('ulm is back', () => tendril('--site ulm status'), WAIT_MS);
  await edge.until('the service is back', () => edge.instanceProcesses().length > 0, WAIT_MS);
}

test('upgrade/signed-by-pinned-key: nothing else is even downloaded', async () => {
  const file = await changePackage(withoutNode, { version: '9.0.0' });
  await tendril('upgrade-key create other.key');
  await expect(tendril('upgrade-key create own.key')).rejects.toThrow('exists');
  const before = edge.wire('ulm').bytes;
  await expect(upgrade(file, '')).rejects.toThrow('it is not signed');
  await expect(upgrade(file, 'other.key')).rejects.toThrow('its signature is wrong');

  await copyFile(join(edge.directory, 'own.key'), join(edge.directory, 'old.key'));
  await tendril('upgrade-key rotate own.key');
  await tendril('upgrade-key rotate own.key');
  expect(await upgrade(withoutNode)).toContain('2 unchanged');
  await cutPower();
  await expect(upgrade(file, 'old.key')).rejects.toThrow('its signature is wrong');
  expect(edge.wire('ulm').bytes - before).toBeLessThan(1e6);
});

test.each([
  ['echo "GLIBC_2.99 not found" >&2; exit 1', 'Node 99.0.0 does not start here: GLIBC_2.99'],
  ['[ "$1" = -p ] || kill -ILL $$; echo 99.0.0', 'ended with SIGILL, so the node rolled back'],
])('a broken Node changes nothing: %s', async (brokenNode, problem) => {
  const processes = edge.instanceProcesses();
  const file = await changePackage(withoutNode, { version: '9.0.0', brokenNode });
  await expect(upgrade(file)).rejects.toThrow(problem);
  expect(await findExecutable()).toBe(process.execPath);
  expect(edge.instanceProcesses()).toEqual(processes);
});

test('an upgrade replaces Node, and later ones do not download it again', async () => {
  const processes = edge.instanceProcesses();
  const output = await upgrade(await changePackage(full, { version: '9.0.0' }));
  const version = /with Node (\S+)/.exec(output)?.[1];
  expect(version, 'run the tests with another Node than OTHER_NODE').not.toBe(
    process.versions.node,
  );
  const executable = join(edge.node('ulm').directory, `versions/node-${version}/bin/node`);
  expect(await findExecutable()).toBe(executable);

  const before = edge.wire('ulm').bytes;
  await upgrade(await changePackage(full, { version: '9.1.0' }));
  expect(edge.wire('ulm').bytes - before).toBeLessThan(10e6);
  await upgrade(await changePackage(withoutNode, { version: '9.2.0' }));
  expect(edge.instanceProcesses()).toEqual(processes);
  await cutPower();
  expect(await findExecutable()).toBe(executable);

  // An instance has its own user, who cannot enter the data directory.
  const script = `import('node:fs').then((fs) => fs.writeFileSync('data/node', process.version));
setInterval(() => {}, 1e6);`;
  const spec = { runtime: 'javascript', script, volumes: [{ name: 'data', path: 'data' }] };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'js' }, spec };
  await writeFile(join(edge.directory, 'js.json'), JSON.stringify(manifest));
  await tendril('apply -f js.json --wait');
  const read = () => readFile(join(edge.node('ulm').directory, 'volumes/js.1/data/node'), 'utf8');
  expect(await edge.until('the script runs', read, WAIT_MS)).toBe(`v${version}`);

  await cutPower(() => truncate(executable, 1_000));
  expect(await findExecutable()).toBe(process.execPath);
  expect((await edge.api('ulm').status()).software).toBe('9.2.0');
});
