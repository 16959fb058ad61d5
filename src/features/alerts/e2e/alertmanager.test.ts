/** A failed task that a site has declared reaches Debian's Alertmanager, with real processes. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../../../test/rig/deployment.ts';
import { freePort } from '../../../../test/rig/free-port.ts';

let deployment: Deployment;
let alertmanager: ChildProcess | undefined;
let folder = '';
let address = '';

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'tendril-alertmanager-'));
  await writeFile(join(folder, 'config.yml'), 'route: {receiver: none}\nreceivers: [{name: none}]');
  address = `127.0.0.1:${await freePort()}`;
  deployment = await startDeployment();
  await deployment.addOrchestrator('ulm', 'root', true);
});
afterAll(async () => {
  await stopAlertmanager();
  await deployment?.close();
  await rm(folder, { recursive: true, force: true });
});

function startAlertmanager(): void {
  const flags = [
    `--config.file=${join(folder, 'config.yml')}`,
    `--storage.path=${folder}`,
    `--web.listen-address=${address}`,
    '--cluster.listen-address=',
  ];
  alertmanager = spawn('prometheus-alertmanager', flags, { stdio: 'ignore' });
}

async function stopAlertmanager(): Promise<void> {
  if (alertmanager?.kill('SIGKILL')) await once(alertmanager, 'exit');
}

/** Resolves to the alerts in Alertmanager as soon as there are `count` of them. */
async function alertsOnceThereAre(count: number, withinMs: number): Promise<unknown[]> {
  const read = async () => {
    const response = await fetch(`http://${address}/api/v2/alerts`).catch(() => null);
    const alerts = (await response?.json()) as unknown[] | undefined;
    return alerts?.length === count && alerts;
  };
  return deployment.until(`Alertmanager has ${count} alerts`, read, withinMs);
}

test('Alertmanager gets an alert when it is reachable, again after a restart, and its end', async () => {
  const spec = {
    metric: 'health',
    format: 'alertmanager',
    webhook: `http://${address}/api/v2/alerts`,
    allowLocal: true,
  };
  const alert = { apiVersion: 'tendril/v1', kind: 'Alert', metadata: { name: 'am' }, spec };
  const applied = await deployment.cliWithInput(JSON.stringify(alert), 'apply', '-f', '-');
  expect(applied).toMatchObject({ exitCode: 0, stderr: '' });
  const program = { runtime: 'process', command: ['sh', '-c', 'exit 3'] };
  const task = { ...alert, kind: 'Task', metadata: { name: 'backup' }, spec: program };
  await deployment.cliWithInput(JSON.stringify(task), '--site', 'ulm', 'apply', '-f', '-');
  const submitted = await deployment.cli('--site', 'ulm', 'task', 'submit', 'backup');
  expect(submitted).toMatchObject({ exitCode: 0 });
  await deployment.until(
    'the delivery has failed',
    async () =>
      (await deployment.api('root').events()).some(({ message }) =>
        message.endsWith('will be retried: connection refused'),
      ),
    60_000,
  );
  expect((await deployment.cli('status')).stdout).toMatch(
    /\n +warning +\w+ +task backup failed at ulm: .*exited with code 3/,
  );

  startAlertmanager();
  const expected = {
    labels: { alertname: 'TaskFailed', task: 'backup', orchestrator: 'root' },
    annotations: { sites: 'ulm', description: expect.stringContaining('exited with code 3') },
    status: { state: 'active' },
  };
  expect(await alertsOnceThereAre(1, 45_000)).toMatchObject([expected]);

  // Alertmanager keeps alerts only in memory, so this needs the repetition from the new leader.
  await stopAlertmanager();
  await deployment.root.kill();
  startAlertmanager();
  await alertsOnceThereAre(0, 20_000);
  await deployment.root.start();
  expect(await alertsOnceThereAre(1, 20_000)).toMatchObject([expected]);

  await deployment.api('ulm').transport.json('DELETE', '/v1/tasks/backup');
  await alertsOnceThereAre(0, 60_000);
}, 200_000);
