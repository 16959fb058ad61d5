/** Searches in logs with real processes: root > ulm (one box), south > graz (one box). */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { startCommand } from '../../rig/running-command.ts';
import { Team } from '../../rig/two-teams.ts';

let site: Deployment;
let team: Team;

/** Each release writes two errors around 1 MB of other lines. */
const till = (release: string) => `echo "ERROR first of ${release}"
  yes "$(printf 'sold %0195d' 0)" | head -n 5000; echo "error last of ${release}"; exec sleep 10000`;

async function release(scripts: Record<string, string>): Promise<void> {
  const services = Object.entries(scripts).map(([name, script]) => ({
    kind: 'Service',
    metadata: { name },
    spec: {
      runtime: 'process',
      command: ['sh', '-c', script],
      replicas: 'per-site',
      resources: { cpu: 0.1, memory: '32Mi' },
      update: { provenAfter: '1s' },
    },
  }));
  const manifests = [{ kind: 'Application', metadata: { name: 'shop' } }, ...services]
    .map((one) => JSON.stringify({ apiVersion: 'tendril/v1', ...one }))
    .join('\n---\n');
  const words = '--context root apply -f - -n retail --wait --yes'.split(' ');
  const { exitCode, stderr, stdout } = await site.cliWithInput(manifests, ...words);
  expect(exitCode, stdout + stderr).toBe(0);
}

/** The lines as `SITE SERVICE TEXT`, sorted. */
async function search(...words: string[]): Promise<string[]> {
  const { exitCode, stderr, stdout } = await team.cli('logs', ...words, '-o', 'json');
  expect([exitCode, stderr]).toEqual([0, '']);
  const lines: Record<string, string>[] = JSON.parse(stdout).lines;
  return lines.map((line) => `${line.site} ${line.service} ${line.text}`).sort();
}
const atBoth = (...lines: string[]) =>
  ['south/graz', 'ulm'].flatMap((path) => lines.map((line) => `${path} ${line}`)).sort();
const FIRSTS = ['shop-till.retail ERROR first of v1', 'shop-till.retail ERROR first of v2'];

beforeAll(async () => {
  site = await startDeployment({ wires: true });
  await site.addOrchestrator('ulm', 'root', true);
  await site.addOrchestrator('south', 'root', false);
  await site.addOrchestrator('graz', 'south', true);
  team = await Team.create(site, 'retail');
  await release({ till: till('v1'), old: 'echo "ERROR of a removed member"; exec sleep 10000' });
  await release({ till: till('v2') });
  const isWritten = async () => (await search('shop', '--grep', 'last of')).length === 4;
  await site.until('both sites have written', isWritten, 60_000);
}, 400_000);

afterAll(() => site?.close(), 120_000);

test('a team searches all releases of its application at all sites, and nothing else', async () => {
  expect(await search('shop', '--grep', 'ERROR')).toEqual(
    atBoth(...FIRSTS, 'shop-old.retail ERROR of a removed member'),
  );
  expect(
    await search('shop/till', '--grep', '^error.*v2', '-i', '-n', '1', '--site', 'south'),
  ).toEqual(['south/graz shop-till.retail error last of v2']);
  expect(await search('shop', '--until', '1h')).toEqual([]);
  await site.apply('root', 'private');
  expect((await team.cli('logs', 'private.default', '--grep', 'a')).exitCode).toBe(4);
}, 120_000);

test('only matches cross the uplink', async () => {
  const wire = site.wire('ulm');
  const bytesOf = async (...words: string[]) => {
    const before = wire.bytes;
    await search('shop/till', '--site', 'ulm', ...words);
    return wire.bytes - before;
  };
  const [few, all] = [
    await bytesOf('--grep', 'ERROR'),
    await bytesOf('--grep', 'sold.*0$', '-n', '4000'),
  ];
  expect(few).toBeLessThan(20_000);
  expect(all).toBeGreaterThan(50 * few);
}, 120_000);

test('logs -f filters on the nodes, and --tail counts matches', async () => {
  const before = site.wire('ulm').bytes;
  const words = '--context root logs shop-till.retail -f --grep error -i --tail 1'.split(' ');
  const followed = startCommand(site, ...words);
  await site.until('both sites respond', () => followed.said.stdout.split('\n').length > 2, 60_000);
  await followed.interrupt();
  expect(followed.said.stdout.replace(/^.* \| /gm, '')).toBe('error last of v2\n'.repeat(2));
  expect(site.wire('ulm').bytes - before).toBeLessThan(50_000);
}, 120_000);

test('an offline site is named, and has all of its lines after its restart', async () => {
  await site.node('graz').kill();
  const { exitCode, stderr, stdout } = await team.cli('logs', 'shop-till', '--grep', 'ERROR');
  expect([exitCode, stderr]).toEqual([7, expect.stringContaining('south/graz did not answer')]);
  expect(stdout).toMatch(/^ulm\/shop-till-[\d.]+ +\| .* v1\nulm\/shop-till-[\d.]+ +\| .* v2\n$/);
  await site.node('graz').start();
  const isBack = async () => (await team.cli('logs', 'shop-till', '-n', '1')).exitCode === 0;
  await site.until('graz is back', isBack, 60_000);
  expect(await search('shop/till', '--grep', 'ERROR')).toEqual(atBoth(...FIRSTS));
}, 180_000);
