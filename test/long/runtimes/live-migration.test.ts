/** One Linux guest moves through a whole deployment, with the real QEMU (ADR 0032). */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { InstanceView } from '../../../src/core/model/views/views.ts';
import { count, type GuestCount, startCountingGuest } from '../../rig/counting-guest.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { freePort } from '../../rig/free-port.ts';

let site: Deployment;
/** The published port, at the root. */
let port: number;
let instance: InstanceView;
let last: GuestCount;

beforeAll(async () => {
  site = await startDeployment({ nodes: 2, clusters: { garching: 2, milan: 1 }, wires: true });
  port = await freePort();
  const cordonOthers = async (isCordoned: boolean) => {
    await site.api('root').cordon('node', 'root-2', isCordoned);
    for (const name of ['garching', 'milan'])
      await site.api('root').cordon('cluster', name, isCordoned);
  };
  await cordonOthers(true);
  // After its start, the next check is so late that a test can remove the page.
  const health = { readiness: { http: { path: '/ready' }, interval: '1h' } };
  instance = await startCountingGuest(site, { health, publish: [{ port }] });
  await cordonOthers(false);
  last = await site.until('the port is open', () => count(port).catch(() => null), 30_000);
}, 180_000);
afterAll(() => site?.close());

function migrate(to: string, ...flags: readonly string[]) {
  return site.cli('--context', 'root', 'migrate', instance.id, '--to', to, ...flags);
}

/** The guest has not booted again, and has its memory and its disk. */
async function expectSameGuest(): Promise<void> {
  const next = await count(port);
  expect(next).toEqual({ boot: last.boot, inMemory: last.inMemory + 1, onDisk: last.inMemory });
  last = next;
}

async function expectOnlyOn(node: string): Promise<void> {
  instance = await site.until(
    'one instance is left',
    async () => {
      const [first, ...others] = await site.api('root').instances('counter');
      return others.length === 0 && first?.state === 'RUNNING' && first;
    },
    60_000,
  );
  expect(instance.node).toBe(node);
  const withGuests = [...site.processes.values()].filter((one) => one.instances().length > 0);
  expect(withGuests.map(({ name }) => name)).toEqual([node.split('/').at(-1)]);
}

/** Begins a migration to root-2 over a slow link. Resolves when the memory is on its way. */
async function beginSlowMigration() {
  const wire = site.wire('root-2');
  wire.bytesPerSecond = 1_000_000;
  const command = migrate('root-2', '--live').finally(() => {
    wire.bytesPerSecond = null;
  });
  const phase = async () => (await site.api('root').instance(instance.id)).migration?.phase;
  await site.until('the memory is being copied', async () => (await phase()) === 'memory', 60_000);
  return { command };
}

async function restart(name: string): Promise<void> {
  await site.node(name).kill();
  await site.node(name).start();
}

test.each<[string, () => unknown]>([
  ['the user cancels', () => migrate('root-1')],
  ['the tunnel is cut', () => site.wire('root-2').cut()],
  ['QEMU dies at the target', () => site.node('root-2').killInstances()],
  ['tendril restarts at the source', () => restart('root-1')],
  ['tendril restarts at the target', () => restart('root-2')],
  ['the orchestrator restarts', () => restart('root')],
])('migration/failure-keeps-source: the guest runs on at the source if %s', async (_what, fail) => {
  const { command } = await beginSlowMigration();
  await fail();
  const { exitCode, stderr } = await command;
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining('The live migration failed')]);
  await expectOnlyOn('root-1');
  await expectSameGuest();
});

test('a new connection waits until the successor is ready', async () => {
  await fetch(`http://127.0.0.1:${port}/cgi-bin/toggle`);
  const command = migrate('root-2', '--live');
  const hasArrived = async () =>
    (await site.api('root').instances('counter')).some(
      ({ migration }) => migration?.phase === 'resumed',
    );
  await site.until('the guest runs at the target', hasArrived, 100_000);
  expect(site.node('root-1').instances()).toEqual([]); // migration/source-exits-first
  const answered = expectSameGuest();
  const [qemu] = site.node('root-2').instances();
  const forwarding = /hostfwd=tcp:[\d.]+:(\d+)/.exec(
    readFileSync(`/proc/${qemu?.pid}/cmdline`, 'utf8'),
  );
  await fetch(`http://127.0.0.1:${forwarding?.[1]}/cgi-bin/toggle`);
  await answered;
  expect((await command).exitCode).toBe(0);
  await expectOnlyOn('root-2');
});

test.each([
  ['into a cluster', 'garching/garching-1'],
  ['inside a cluster', 'garching/garching-2'],
  ['to another cluster', 'milan/milan-1'],
])('a guest keeps its memory and its disk: %s', async (_how, to) => {
  const { stderr, stdout } = await migrate(to, '--live');
  expect(stdout, stderr).toMatch(new RegExp(`is now running as counter-\\d+ on ${to}.* \\d+ ms\n`));
  await expectSameGuest();
  await expectOnlyOn(to);
});

test('migration/no-boot-under-order: a later restart is an ordinary boot, with the disk that has arrived', async () => {
  for (const node of site.processes.values()) node.killInstances();
  const next = await site.until('the guest answers', () => count(port).catch(() => null), 90_000);
  expect(next).toMatchObject({ inMemory: 1, onDisk: last.inMemory });
  expect(next.boot).not.toBe(last.boot);
});
