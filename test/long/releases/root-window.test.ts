/** A root that is also a shop. Its node has the root's name, and so has its Site. */
import { expect, onTestFinished, test } from 'vitest';
import { startDeployment } from '../../rig/deployment.ts';

test("a Site with the root's name holds a release on its node until --now", async () => {
  const edge = await startDeployment({ rootWorks: true });
  onTestFinished(() => edge.close());
  const declare = (spec: object) => {
    const site = { apiVersion: 'tendril/v1', kind: 'Site', metadata: { name: 'root' }, spec };
    return edge.cliWithInput(JSON.stringify(site), 'apply', '-f', '-');
  };
  const untilStatus = (text: RegExp) =>
    edge.until(
      `the rollout shows ${text}`,
      async () => text.test((await edge.cli('rollout', 'status', 'till', '-o', 'json')).stdout),
      60_000,
    );
  const till = { replicas: 'per-site', update: { provenAfter: '1s' } } as const;
  await edge.apply('root', 'till', till);
  await untilStatus(/"complete",\s+"reason": "1 of 1/);

  expect((await declare({ values: { VAT: '7' } })).stderr).toContain('remove spec.values');
  const inHours = (hours: number) =>
    new Date(Date.now() + hours * 3_600_000).toISOString().slice(11, 16);
  const maintenanceWindows = [{ from: inHours(2), to: inHours(3) }];
  expect(await declare({ timeZone: 'UTC', maintenanceWindows })).toMatchObject({ exitCode: 0 });

  await edge.apply('root', 'till', { ...till, env: { VERSION: '2' } });
  await untilStatus(/"staged",\s+"version": 1,\s+"reason": "waiting for the maintenance window/);
  await edge.cli('rollout', 'resume', 'till', '--now');
  await untilStatus(/"version": 2,\s+"state": "complete"/);
}, 300_000);
