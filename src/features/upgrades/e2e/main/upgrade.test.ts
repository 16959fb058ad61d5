/**
 * `tendril upgrade` from the released program to this checkout, through root, cluster and node.
 * test/long/releases/upgrades.test.ts has the faults.
 */
import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../../../../test/rig/deployment.ts';
import { useEarlierRelease } from '../../../../../test/rig/earlier-release.ts';
import { buildPackage, changePackage } from '../../../../../test/rig/packages.ts';

const earlier = useEarlierRelease();

test('an upgrade reaches node, cluster and root, and touches no instance', {
  timeout: 300_000,
}, async () => {
  const site = await startDeployment({ clusters: { garching: 1 }, program: () => earlier.program });
  onTestFinished(() => site.close());
  // Without the upgrade's notice, even the shortest restart would lose this instance.
  await site.apply('root', 'web', { disconnect: { lostAfter: '1s' } });
  const file = await changePackage(await buildPackage('npm', site.directory), { version: '9.0.0' });
  const [instance] = await site.running('root', 'web', 1);
  const processes = site.instanceProcesses();
  const upgrade = (...flags: string[]) =>
    site.cli('--context', 'root', 'upgrade', '--file', file, ...flags);

  const viewer = await site.token('root', 'viewer');
  expect(await upgrade('--token', viewer)).toMatchObject({ exitCode: 4, stdout: '' });

  const { exitCode, stdout, stderr } = await upgrade();
  expect(stdout.split('\n').slice(2), stderr).toEqual([
    expect.stringMatching(/^garching\/garching-1: upgraded from 0.1.0 to 9.0.0$/),
    expect.stringMatching(/^garching\/garching: upgraded from 0.1.0 to 9.0.0$/),
    expect.stringMatching(/^root: upgraded from 0.1.0 to 9.0.0$/),
    '3 upgraded',
    '',
  ]);
  expect(exitCode).toBe(0);

  expect((await site.api('root').status()).software).toBe('9.0.0');
  expect(await site.running('root', 'web', 1)).toMatchObject([{ id: instance?.id, restarts: 0 }]);
  expect(site.instanceProcesses()).toEqual(processes);
  const events = await site.cli('--context', 'root', '--site', 'garching', 'events');
  expect(events.stdout).toMatch(/node\/garching +upgraded to 9.0.0 \(by token \w+ of the parent\)/);
  // The process that the test has started runs the new version, and no other process is left.
  const { pid } = site.root;
  expect(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8')).toBe('');

  expect((await upgrade('--site', 'garching')).stdout).toContain(
    '\ngarching/garching: already has 9.0.0\n2 unchanged\n',
  );
});
