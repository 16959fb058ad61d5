/** Machines whose clocks are wrong for a while (ADR 0013), with real processes and libfaketime. */
import { chmod, mkdtemp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { call } from '../../src/adapters/tls/call.ts';
import { validityOf } from '../../src/adapters/tls/fingerprint.ts';
import { Deployment } from '../rig/deployment.ts';
import { boot, epoch, setClock } from '../rig/fake-clocks.ts';
import { freePort } from '../rig/free-port.ts';
import { ensureBuilt, type TendrilProcess } from '../rig/tendril-process.ts';

const YEAR_S = 365 * 86_400;

let site: Deployment;
let root: TendrilProcess;
let worker: TendrilProcess;

beforeAll(async () => {
  await ensureBuilt();
  site = new Deployment(await mkdtemp(join(tmpdir(), 'tendril-e2e-')), {});
  await chmod(site.directory, 0o755);
});
afterAll(() => site?.close());

const read = ({ directory }: TendrilProcess, file: string) =>
  readFile(join(directory, 'documents', file), 'utf8');
const expiryOf = async (node: TendrilProcess, file: string) =>
  validityOf(await read(node, file)).notAfterMs;

function untilConnected(): Promise<unknown> {
  const isReady = async () => (await site.api('root').child('node', 'till')).state === 'ready';
  return site.until('the worker is connected', () => isReady().catch(() => false), 30_000);
}

test('a site that was set up in 1970 works, and renews its certificates when the clocks are set', async () => {
  const [offsetS, port] = [epoch(), await freePort()];
  for (const name of ['root', 'till']) await setClock(site, name, offsetS);
  root = await boot(site, 'root', port, ['--listen', `127.0.0.1:${port}`, '--no-worker']);
  const admin = (await read(root, 'admin-token')).trim();
  const url = `https://127.0.0.1:${port}`;
  const request = { url, method: 'POST', path: '/v1/tokens', body: { role: 'worker' } } as const;
  const { token } = (await call({ ...request, trust: null, token: admin })) as { token: string };
  worker = await boot(site, 'till', null, ['--join', url, '--token', token]);
  expect(await expiryOf(worker, 'member.pem')).toBeLessThan(YEAR_S * 1000);

  for (const name of ['root', 'till']) await setClock(site, name, 0);
  await site.until(
    'the worker has a current certificate',
    async () => (await expiryOf(worker, 'member.pem')) > Date.now(),
    30_000,
  );
  await site.enter(root, 'root');
  await untilConnected();
});

test('a worker that boots in 1970 starts its service, and accepts a newer certificate of its parent', async () => {
  await site.apply('root', 'pos');
  await site.running('root', 'pos', 1);
  await worker.powerCut();
  await root.stop();
  await setClock(site, 'till', epoch());
  await worker.start();
  await site.until(
    'the service runs without a parent',
    () => worker.instances().length > 0,
    15_000,
  );
  await root.start();
  await untilConnected();
});

test('a root that boots a year ahead keeps its members, also once its clock is right again', async () => {
  await setClock(site, 'till', 0);
  await root.stop();
  await setClock(site, 'root', YEAR_S);
  await root.start();
  expect(await expiryOf(root, 'node.pem')).toBeGreaterThan(Date.now() + YEAR_S * 1000);
  await untilConnected();

  await root.stop();
  await setClock(site, 'root', 0);
  await root.start();
  await untilConnected();
  await site.running('root', 'pos', 1);
});

test('a worker that boots ten years ahead connects, and gets new work', async () => {
  await worker.powerCut();
  await setClock(site, 'till', 10 * YEAR_S);
  await worker.start();
  await site.apply('root', 'scale');
  await site.running('root', 'scale', 1);
});
