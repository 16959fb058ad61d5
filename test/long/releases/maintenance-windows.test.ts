/** A shop with one box stages a version, and activates it in its window. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';

const MINUTE_MS = 60_000;
const BOUND_MS = 6 * MINUTE_MS;
const TIME_ZONE = 'Asia/Kathmandu';
let fleet: Deployment;

beforeAll(async () => {
  fleet = await startDeployment();
  await fleet.addOrchestrator('ulm', 'root', true);
}, BOUND_MS);

afterAll(() => fleet?.abandon(), BOUND_MS);

async function run(context: string, ...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await fleet.cli('--context', context, ...words);
  expect(exitCode, stdout + stderr).toBe(0);
  return stdout;
}

async function apply(kind: string, name: string, spec: object, ...flags: string[]) {
  const manifest = { apiVersion: 'tendril/v1', kind, metadata: { name }, spec };
  await writeFile(join(fleet.directory, 'manifest.json'), JSON.stringify(manifest));
  await run('root', 'apply', '-f', 'manifest.json', ...flags);
}

async function declareWindow(inMinutes: number): Promise<string> {
  const format = new Intl.DateTimeFormat('en-GB', { timeZone: TIME_ZONE, timeStyle: 'short' });
  const timeIn = (minutes: number) => format.format(Date.now() + minutes * MINUTE_MS);
  const window = { from: timeIn(inMinutes), to: timeIn(inMinutes + 60) };
  await apply('Site', 'ulm', { timeZone: TIME_ZONE, maintenanceWindows: [window] });
  return window.from;
}

function release(version: string, ...flags: string[]) {
  const command = ['sh', '-c', `echo version ${version}; exec sleep 1000000`];
  const spec = { runtime: 'process', command, replicas: 'per-site', update: { provenAfter: 0 } };
  return apply('Service', 'till', spec, ...flags);
}

function untilOutput(text: string, context: string, ...words: string[]) {
  const hasText = async () =>
    (await fleet.cli('--context', context, ...words)).stdout.includes(text);
  return fleet.until(`${words.join(' ')} shows ${text}`, hasText, BOUND_MS);
}

test('an update waits for the window in the time zone of its site', {
  timeout: 2 * BOUND_MS,
}, async () => {
  const from = await declareWindow(180);
  await release('1', '--wait', '--timeout', '4m');
  await release('2');
  await untilOutput('waiting for the maintenance window', 'root', 'describe', 'site', 'ulm');
  expect(await run('root', 'describe', 'site', 'ulm')).toMatch(
    new RegExp(`${from} at the site, in 17\\dm`),
  );
  expect(await run('root', 'get', 'services')).toMatch(/till .*1\/1/);
  expect(await run('ulm', 'logs', 'till')).toMatch(/^[^\n]*version 1\n$/);
  await declareWindow(-10);
  await untilOutput('version 2', 'ulm', 'logs', 'till');
});
