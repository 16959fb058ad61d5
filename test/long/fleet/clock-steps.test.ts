/** Clocks that are set under running processes (ADR 0013), with libfaketime. */
import { chmod, mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Deployment } from '../../rig/deployment.ts';
import { boot, epoch, setClock } from '../../rig/fake-clocks.ts';
import { freePort } from '../../rig/free-port.ts';
import { ensureBuilt, type TendrilProcess } from '../../rig/tendril-process.ts';

const DAY_S = 86_400;
const STOP_AFTER_MS = 20_000;

let site: Deployment;
let root: TendrilProcess;
let worker: TendrilProcess;

beforeAll(async () => {
  await ensureBuilt();
  site = new Deployment(await mkdtemp(join(tmpdir(), 'tendril-e2e-')), {});
  await chmod(site.directory, 0o755);
  const port = await freePort();
  for (const name of ['root', 'till']) await setClock(site, name, 0);
  root = await boot(site, 'root', port, ['--listen', `127.0.0.1:${port}`, '--no-worker']);
  await site.enter(root, 'root');
  const { token } = await site.api('root').createToken({ role: 'worker' });
  worker = await boot(site, 'till', null, [
    '--join',
    `https://127.0.0.1:${port}`,
    '--token',
    token,
  ]);
});
afterAll(() => site?.close());

test('a node whose clock is set years ahead shows a warning', async () => {
  await setClock(site, 'till', 1_000 * DAY_S);
  const findWarning = async () => {
    const { summary } = await site.api('root').child('node', 'till');
    return summary?.conditions?.find(({ type }) => type === 'ClockSkewed') ?? null;
  };
  expect(await site.until('the root knows of the clock', findWarning, 60_000)).toMatchObject({
    detail: "the clock is 1000d ahead of the root's",
  });
});

test.each([
  ['back to 1970', epoch],
  ['from 1970 to today', () => 0],
])('`stopOnNodeAfter` keeps its time when the clock is set %s', async (_, offsetS) => {
  if (!root.isRunning) await root.start();
  await site.apply('root', 'pos', { disconnect: { stopOnNodeAfter: STOP_AFTER_MS } });
  await site.running('root', 'pos', 1);
  await site.until('the service runs', () => worker.instances().length > 0, 60_000);
  const linesBefore = worker.log.length;
  const stoppedMs = performance.now();
  await root.stop();
  const isOffline = () => worker.log.slice(linesBefore).some((line) => line.connected === false);
  await site.until('the worker is offline', isOffline, 30_000);
  await setClock(site, 'till', offsetS());
  await site.until('the service has stopped', () => worker.instances().length === 0, 60_000);
  // The limit counts from the last message of the parent.
  expect(performance.now() - stoppedMs).toBeGreaterThan(STOP_AFTER_MS - 5_000);
});

test("backups of a node whose clock is behind have the root's time", async () => {
  if (!root.isRunning) await root.start();
  await setClock(site, 'till', -10.5 * DAY_S);
  const volumes = [{ name: 'data', path: 'data' }];
  await site.apply('root', 'db', { volumes, backup: { schedule: '0 3 * * *' } });
  await site.running('root', 'db', 1, 60_000);
  const { exitCode, stderr } = await site.cli('--context', 'root', 'volume', 'snapshot', 'db');
  expect(exitCode, stderr).toBe(0);
  const findCopied = async () =>
    (await site.api('root').volumes()).find(({ backup }) => backup?.copiedAtMs)?.backup ?? null;
  const { copiedAtMs = 0, overdueAtMs = 0 } = await site.until('a copy', findCopied, 60_000);
  expect(Math.abs(Date.now() - copiedAtMs)).toBeLessThan(300_000);
  expect(overdueAtMs).toBeGreaterThan(Date.now());
  // 03:00 on the node is 15:00 at the root, and the grace period is 6 hours.
  expect(new Date(overdueAtMs).getUTCHours()).toBe(21);
});
