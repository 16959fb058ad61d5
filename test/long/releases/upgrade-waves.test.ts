/** `tendril upgrade` in waves and maintenance windows (ADR 0045). */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { splitPackage } from '../../../src/adapters/versions/package-file.ts';
import { UpgradeClient } from '../../../src/features/upgrades/cli/upgrade-client.ts';
import { describeFile } from '../../../src/features/upgrades/node/upgrade-command.ts';
import { startDeployment } from '../../rig/deployment.ts';
import { useEarlierRelease } from '../../rig/earlier-release.ts';
import { buildPackage, changePackage } from '../../rig/packages.ts';
import { startCommand } from '../../rig/running-command.ts';

const earlier = useEarlierRelease();

const BOUND_MS = 300_000;

test('sites stage an upgrade, and switch by wave and window', {
  timeout: 4 * BOUND_MS,
}, async () => {
  // Ulm shows that this checkout keeps to its window. The others start from the released program.
  const site = await startDeployment({
    program: (name) => (name === 'ulm' ? undefined : earlier.program),
  });
  onTestFinished(() => site.close());
  const cli = (...words: string[]) => site.cli('--context', 'root', ...words);
  const apply = async (kind: string, metadata: object, spec: object) => {
    const manifest = { apiVersion: 'tendril/v1', kind, metadata, spec };
    writeFileSync(join(site.directory, 'a.yaml'), JSON.stringify(manifest));
    expect(await cli('apply', '-f', 'a.yaml')).toMatchObject({ exitCode: 0 });
  };
  const declare = (name: string, opensInMinutes: number) => {
    const [from, to] = [opensInMinutes, opensInMinutes + 60].map((minutes) =>
      new Date(Date.now() + minutes * 60_000).toISOString().slice(11, 16),
    );
    const spec = { timeZone: 'UTC', maintenanceWindows: [{ from, to }] };
    return apply('Site', { name, labels: { town: name } }, spec);
  };
  for (const name of ['ulm', 'bonn', 'kiel']) {
    await declare(name, 120);
    await site.addOrchestrator(name, 'root', true);
  }
  const file = await changePackage(await buildPackage('npm', site.directory), { version: '9.0.0' });
  await site.node('kiel').stop();
  const rollout = {
    waves: [
      { name: 'test', sites: 'town=ulm', soak: '20s' },
      { name: 'rest', approval: 'manual' },
    ],
  };
  const policy = join(site.directory, 'waves.yaml');
  writeFileSync(policy, JSON.stringify(rollout));
  const words = ['upgrade', '--file', file];
  const isUpgraded = async (name: string) => (await site.api(name).status()).software === '9.0.0';

  const waiting = startCommand(site, '--context', 'root', ...words);
  onTestFinished(async () => void (await waiting.interrupt()));
  await waiting.says(/the root: waiting for the nodes below it/, BOUND_MS);
  expect(waiting.said.stdout).toMatch(/ulm: waiting for the maintenance window .*\n {2}until \d/);
  expect(waiting.said.stdout).toContain('bonn/bonn: staged 9.0.0');
  expect(await waiting.interrupt()).toBe(130);

  // maintenance/site-refuses-restart
  const { program } = await splitPackage(readFileSync(file));
  const order = { step: 'restart', version: '9.0.0', package: describeFile(program) } as const;
  const report = await new UpgradeClient(site.api('root').transport).send(['ulm'], 'ulm', order);
  expect(report).toMatchObject({ phase: 'prepared', hold: { untilMs: expect.any(Number) } });

  const typo = join(site.directory, 'typo.yaml');
  writeFileSync(typo, JSON.stringify({ waves: [{ name: 'test', sites: 'town=uml' }] }));
  const empty = startCommand(site, '--context', 'root', ...words, '--waves', typo, '--now');
  onTestFinished(async () => void (await empty.interrupt()));
  expect(await empty.ended).toBe(1);
  expect(empty.said.stderr).toContain('wave test selects no site');

  await declare('ulm', 1.2);
  const first = startCommand(site, '--context', 'root', ...words, '--waves', policy);
  onTestFinished(async () => void (await first.interrupt()));
  expect(await first.ended).toBe(1);
  expect(first.said.stderr, first.said.stdout).toContain('wave rest needs approval');
  expect(await Promise.all(['ulm', 'bonn', 'root'].map(isUpgraded))).toEqual([true, false, false]);

  const spec = {
    runtime: 'process',
    command: ['sleep', '9999'],
    replicas: 'per-site',
    placement: { site: 'ulm' },
  };
  const resources = [
    { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'till' }, spec },
  ];
  await apply('Application', { name: 'shop' }, { resources, rollout });
  await site.running('root', 'shop-till', 1, BOUND_MS);
  const flags = ['--waves-of', 'shop', '--approve', 'rest', '--now'];
  const rest = startCommand(site, '--context', 'root', ...words, ...flags);
  onTestFinished(async () => void (await rest.interrupt()));
  expect(await rest.ended).toBe(1);
  expect(rest.said.stdout, rest.said.stderr).toMatch(
    /kiel: skipped.*bonn\/bonn: upgraded.*root: upgraded.*2 upgraded, 1 unchanged, 1 skipped/s,
  );
  const audit = async (name: string) =>
    (await cli('audit', 'list', '--site', name, '-o', 'json')).stdout;
  await site.until(
    '--now is audited',
    async () => (await audit('bonn')).includes('"now"'),
    BOUND_MS,
  );
  expect(await audit('ulm')).not.toContain('"now"');
  await cli('delete', 'app', 'shop', '--yes');
});
