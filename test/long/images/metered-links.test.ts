/** A metered site below a region, with real processes (ADR 0009). */
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';

const SITE = `apiVersion: tendril/v1
kind: Site
metadata: { name: south/ulm }
spec: { link: metered, downloadRate: 200Ki, monthlyBudget: 2Mi }
`;

test('a download is paced, counted and raises the alert, which survives a restart', async () => {
  const fleet = await startDeployment({ clusters: { south: 0 } });
  onTestFinished(() => fleet.close());
  await fleet.addOrchestrator('ulm', 'south', true);
  const untilShown = (words: string, pattern: RegExp) => {
    const read = () => fleet.cli('--context', 'root', ...words.split(' '));
    const isShown = async () => pattern.test((await read()).stdout);
    return fleet.until(`${words} shows ${pattern}`, isShown, 120_000);
  };
  await fleet.cliWithInput(SITE, '--context', 'root', 'apply', '-f', '-');
  await untilShown('describe site south/ulm', /metered, downloads at 200Ki\/s.*\n.*every 5m/);

  const prices = join(fleet.directory, 'prices');
  await writeFile(prices, randomBytes(2 * 2 ** 20));
  await fleet.cli('--context', 'root', 'artifact', 'put', 'prices', prices);
  const startMs = performance.now();
  const artifacts = [{ name: 'prices', path: 'prices' }];
  await fleet.apply('root', 'till', { replicas: 'per-site', artifacts });
  await fleet.running('root', 'till', 1, 120_000);
  // A slow machine can only make the download take longer.
  expect(performance.now() - startMs).toBeGreaterThan(10_000);
  expect((await fleet.cli('--context', 'root', 'logs', 'till')).exitCode).toBe(0);

  await untilShown('describe site south/ulm', /control\n +2(\.\d+)?Mi downloads\n +\S+ streams/);
  await untilShown('status', /site south\/ulm is using up its traffic budget/);
  await fleet.node('south').kill();
  await fleet.node('south').start();
  await untilShown('describe site south/ulm', /every 5m\n(.*\n)+? +2(\.\d+)?Mi downloads/);
}, 400_000);
