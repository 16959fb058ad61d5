/** Snapshots and restores with the installed restic, at a one-box site below a root. */

import { execFileSync } from 'node:child_process';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../../../test/rig/deployment.ts';
import { measureData } from '../../../adapters/native/linux/data-size.ts';

let edge: Deployment;

/** Appends each number to two volumes, so they agree only if both are read at one instant. */
const LEDGER = `[ -e a/log ] && exec sleep 1000000
while :; do n=$((n+1)); echo $n >>a/log; echo $n >>b/log; sleep 0.02; done`;
const DESCRIBE = `find . ! -name log ! -name disk -mindepth 1 -printf '%p %y %m %U %n %T@ %l\\n' | sort
cat owned; stat -c '%s' sparse`;

beforeAll(async () => {
  edge = await startDeployment();
  await edge.addOrchestrator('ulm', 'root', true);
  const volumes = ['a', 'b'].map((name) => ({ name, path: name }));
  await edge.apply('root', 'till', {
    command: ['sh', '-c', LEDGER],
    replicas: 'per-site',
    volumes,
  });
  await edge.running('root', 'till', 1, 60_000);
});

afterAll(() => edge?.close());

const onBox = (path: string) => join(edge.node('ulm').directory, path);
const shell = (folder: string, script: string) =>
  execFileSync('sh', ['-ec', script], { cwd: folder, encoding: 'utf8', stdio: 'pipe' });
const inVolume = (script: string) => shell(onBox('volumes/till.1/a'), script);
const attempt = (words: string) => edge.cli('--context', 'root', 'volume', ...words.split(' '));

async function volume(words: string): Promise<string> {
  const { exitCode, stderr, stdout } = await attempt(words);
  expect(exitCode, stderr).toBe(0);
  return stdout + stderr;
}

test('a volume without a backup has a size, and a scan writes no access time', async () => {
  const list = async () => (await edge.cli('--context', 'root', 'get', 'volumes')).stdout;
  await edge.until(
    'the size arrives',
    async () => /till.a .* \d+Ki +pending/.test(await list()),
    60_000,
  );
  shell(
    edge.directory,
    'mkdir -p m/in; head -c 1M /dev/urandom >m/in/f; ln -s /usr m; touch file; touch -ad @5 m/in',
  );
  const bytes = await measureData(['m', 'm/in', 'file'].map((path) => join(edge.directory, path)));
  expect(bytes / 2 ** 20).toBeCloseTo(1, 1);
  expect(shell(edge.directory, 'stat -c %X m/in')).toBe('5\n');
});

test('backups/one-instant, backups/keep-replaced-data: a restore is exact, and can be undone', async () => {
  inVolume(`echo old >owned; chown 4321:4321 owned; chmod 2640 owned; touch -d 2020-02-02 owned
ln owned hard; ln -s ${onBox('documents')} keys; truncate -s 20M sparse; mknod disk b 7 0`);
  const before = inVolume(DESCRIBE);
  await volume('snapshot till');
  inVolume('echo new >owned; rm keys');

  expect((await attempt('restore till')).stderr).toContain('add --yes');
  const output = await volume('restore till --yes');
  expect(output).toContain('device files are never restored');
  expect(inVolume(DESCRIBE)).toBe(before);
  expect(inVolume('find . -type b; stat -c %b sparse')).toBe('0\n');
  const [a = 0, b = 0] = inVolume('tail -qn1 log ../b/log').split('\n').map(Number);
  expect(b).toBeGreaterThan(0);
  expect([0, 1]).toContain(a - b);

  await volume(`${/To undo this: tendril volume (.*)/.exec(output)?.[1]} --yes`);
  expect(inVolume('cat owned')).toBe('new\n');
  await edge.running('root', 'till', 1);
});

test('volumes/tools-see-only-data: files are reachable, but not through a planted link', async () => {
  inVolume(`ln -s ${onBox('documents')} keys`);
  expect(await volume('ls till/a')).toMatch(/4321 .* owned/);
  expect((await attempt('cp till/a:keys/member.pem .')).stderr).toContain('Not found');
  await volume('cp till/a:owned copy');
  expect(await readFile(join(edge.directory, 'copy'), 'utf8')).toBe('new\n');
  expect((await attempt('cp copy till/a:keys/planted')).exitCode).not.toBe(0);
  await volume('cp copy till/a:again');
  expect(inVolume('cat again; stat -c %u again')).toBe(inVolume('echo new; stat -c %u .'));
});

test('an export can be imported, and a damaged or hostile archive changes nothing', async () => {
  inVolume('head -c 1500000 /dev/urandom >large');
  const before = inVolume(`${DESCRIBE}; cksum large`);
  await volume('export till/a a.tar');
  inVolume('rm large');
  shell(edge.directory, 'tar -c copy | head -c 1024 >cut.tar; tar -cf device.tar -C /dev null');
  for (const file of ['cut.tar', 'device.tar'])
    expect((await attempt(`import till/a ${file} --yes`)).exitCode).not.toBe(0);
  expect(inVolume('cat owned')).toBe('new\n');
  await volume('import till/a a.tar --yes --discard-current');
  expect(inVolume(`${DESCRIBE}; cksum large`)).toBe(before);
});

test('a replacement box waits for its data, and gets it from the root', async () => {
  const { directory } = edge.node('ulm');
  await edge.node('ulm').powerCut();
  await rm(directory, { recursive: true });
  const removal = await edge.cli('--context', 'root', 'site', 'remove', 'ulm', '--accept-loss');
  expect(removal.exitCode, removal.stderr).toBe(0);
  await edge.addOrchestrator('ulm', 'root', true);
  const isWaiting = async () =>
    (await edge.api('root').instances('till')).some(({ reason }) => reason.includes('volume'));
  await edge.until('the till waits for its data', isWaiting, 60_000);

  await volume('restore till --on ulm --yes');
  await edge.running('root', 'till', 1, 60_000);
  expect(inVolume('cat owned')).toBe('old\n');
  expect(await volume('snapshots till')).toMatch(/ulm .* manual .* local,store/);
});

test("errors about the orchestrator's backups say what to do next", async () => {
  const backup = (words: string) => edge.cli('--context', 'root', 'backup', ...words.split(' '));
  expect((await backup('fetch ulm.age --of ulm')).stderr).toMatch(/hint: .* backup list --of ulm/);
  await backup('setup --key recovery.key');
  expect((await backup('setup --key typo.key')).stderr).toContain('hint: Pass the current key');
});
