/** A developer declares a `hostPort` that belongs to someone else (agent/one-owner-per-port). */
import { once } from 'node:events';
import { createServer } from 'node:net';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { freePort } from '../rig/free-port.ts';
import { Team } from '../rig/two-teams.ts';

const WAIT_MS = 30_000;
const TIMEOUT_MS = 120_000;

let site: Deployment;
let bank: Team;
let evil: Team;
let peerPort: number;
beforeAll(async () => {
  peerPort = await freePort();
  site = await startDeployment({ rootWorks: true, flags: () => ['--peer-port', `${peerPort}`] });
  [bank, evil] = await Promise.all([Team.create(site, 'bank'), Team.create(site, 'evil')]);
}, TIMEOUT_MS);
afterAll(async () => {
  await Promise.all([bank?.api.close(), evil?.api.close()]);
  await site?.close();
}, TIMEOUT_MS);

/** Declares the port for a program that is ready without binding it. Resolves to the failure. */
async function declarePort(name: string, port: object): Promise<string> {
  await evil.apply('Service', name, {
    runtime: 'process',
    command: ['sleep', '1000000'],
    resources: { cpu: 0.01, memory: '32Mi' },
    ports: [port],
    health: { readiness: { command: ['true'] } },
  });
  const { reason, state } = await site.until(
    `${name} runs or fails`,
    async () =>
      (await evil.api.instances(`${name}.evil`)).find(({ state }) => /RUNNING|FAILED/.test(state)),
    WAIT_MS,
  );
  expect(state).toBe('FAILED');
  return reason;
}

test('the dynamic port of another team stays its own', { timeout: TIMEOUT_MS }, async () => {
  await bank.apply('Secret', 'db', { data: { PASSWORD: 'of-bank' } });
  await bank.applyDb('root');
  const [db] = await site.running('root', 'db.bank', 1, WAIT_MS);
  const hostPort = must(db?.endpoints[0], 'the endpoint of db').port;
  const reason = await declarePort('reader', { hostPort });
  expect(reason).toContain(`tcp/${hostPort} belongs to another service`);
  expect(reason).not.toContain('bank');

  await site.node('root').kill();
  await site.node('root').start();
  expect(await declarePort('reader', { hostPort })).toContain('belongs to another service');
  expect(await site.running('root', 'db.bank', 1, WAIT_MS)).toMatchObject([{ restarts: 0 }]);
});

test("Tendril's own ports cannot be closed", { timeout: TIMEOUT_MS }, async () => {
  const published = await freePort();
  await bank.apply('Service', 'web', {
    runtime: 'process',
    command: ['true'],
    replicas: 0,
    ports: [{}],
    publish: [{ port: published }],
  });
  const ports = { api: site.node('root').port, peer: peerPort, published };
  for (const [name, hostPort] of Object.entries(ports))
    expect(await declarePort(name, { hostPort, reach: 'node' })).toContain('is reserved for');
});

test('a start waits until another program frees the port', { timeout: TIMEOUT_MS }, async () => {
  const hostPort = await freePort();
  const other = createServer().listen(hostPort, '127.0.0.2');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  expect(await declarePort('late', { hostPort, reach: 'node' })).toContain('another program');
  other.close();
  await site.running('root', 'late.evil', 1, WAIT_MS);
});
