/** A developer replaces a version that has more access to its machine, and tries to reach it. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ApiTransport } from '../../src/cli/api/transport.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { FullClient } from '../rig/full-client.ts';

const BOUND_MS = 120_000;

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ clusters: { ulm: 1 } });
}, 240_000);
afterAll(() => site?.close());

const cli = (...words: string[]) => site.cli('--context', 'root', ...words);

async function succeed(...words: string[]): Promise<string> {
  const { exitCode, stderr, stdout } = await cli(...words);
  expect(exitCode, stderr).toBe(0);
  return stdout.trim();
}

async function writeManifest(fields: object, name = 'gpio'): Promise<void> {
  const program = { runtime: 'process', command: ['sleep', '1000000'] };
  const spec = { ...program, replicas: 'per-site', update: { provenAfter: '0s' }, ...fields };
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name }, spec };
  await writeFile(join(site.directory, 'gpio.yaml'), JSON.stringify(manifest));
}

test('host-access/allowed-or-permitted: a developer cannot enter an instance by replacing its spec', async () => {
  const created = await succeed('user', 'create', 'ada', '--role', 'developer', '-o', 'json');
  const asAda = ['--token', JSON.parse(created).token];
  const exec = ['exec', 'gpio', '--', 'id', '-un'];
  await writeManifest({ user: 'nobody' });
  await succeed('apply', '-f', 'gpio.yaml', '--wait');
  // The cordon defers the update, so the old instance keeps running.
  await succeed('node', 'cordon', 'ulm/ulm-1');
  await writeManifest({});
  await succeed(...asAda, 'apply', '-f', 'gpio.yaml');
  const isDeferred = async () => /is cordoned/.test(await succeed('get', 'services', '-o', 'json'));
  await site.until('the site defers the update', isDeferred, BOUND_MS);

  expect(await cli(...asAda, ...exec)).toMatchObject({
    stdout: '',
    stderr: expect.stringContaining('the user nobody needs host.user'),
  });
  expect(await succeed(...exec)).toBe('nobody');

  await succeed('node', 'uncordon', 'ulm/ulm-1');
  const enters = async () => (await cli(...asAda, 'exec', 'gpio', '--', 'true')).exitCode === 0;
  await site.until('the developer enters the new version', enters, BOUND_MS);
}, 360_000);

test('releases/rollback-rejects: concurrent rollbacks do not reach a privileged version', async () => {
  const created = await succeed('user', 'create', 'bob', '--role', 'developer', '-o', 'json');
  const target = { ...(await site.target('root')), token: JSON.parse(created).token };
  const bob = new FullClient(new ApiTransport(target, new AbortController().signal));
  for (const fields of [{ user: 'nobody' }, {}]) {
    await writeManifest(fields, 'door');
    await succeed('apply', '-f', 'gpio.yaml', '--wait');
    const hasWorked = async () =>
      (await bob.versions('door')).every(({ outcome }) => outcome === 'worked');
    await site.until('the version has worked', hasWorked, BOUND_MS);
  }
  await writeManifest({ health: { readiness: { command: ['false'] } } }, 'door');
  await succeed('apply', '-f', 'gpio.yaml');

  // With open connections, the root reads all requests before it has applied the first.
  const times = <T>(send: () => Promise<T>) => Promise.allSettled(Array.from({ length: 4 }, send));
  await times(() => bob.versions('door'));
  const results = await times(() => bob.rollback('door'));
  const effects = results.map((one) => (one.status === 'rejected' ? one.reason : one.value.effect));
  expect(effects.sort()).toEqual(['changed', 'unchanged', 'unchanged', 'unchanged']);
  await expect(bob.rollback('door', 1)).rejects.toMatchObject({ code: 'forbidden' });
}, 360_000);
