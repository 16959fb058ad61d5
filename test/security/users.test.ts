/** Users and their tokens in a tree of three levels, through the command line (ADR 0017). */

import { once } from 'node:events';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { call } from '../../src/adapters/tls/call.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { asHolderOf } from '../rig/token-holder.ts';

let deployment: Deployment;
beforeAll(async () => {
  deployment = await startDeployment({ clusters: { region: 0 }, wires: true });
  await deployment.addOrchestrator('munich', 'region', false);
});
afterAll(() => deployment?.close());

const admin = (line: string) => deployment.cli('--context', 'root', ...line.split(' '));

async function createUser(line: string): Promise<string> {
  const created = await admin(`user create ${line}`);
  expect(created.exitCode, created.stderr).toBe(0);
  return created.stdout.trim();
}

async function runAs(token: string, orchestrator: string, line: string) {
  const { server } = await deployment.target(orchestrator);
  return deployment.cli('--server', server, '--token', token, ...line.split(' '));
}

test('a binding to a cluster two levels down holds there, also after a restart alone', async () => {
  const token = await createUser('bob --role operator --in-site region/munich');
  const bob = asHolderOf(deployment, 'region/munich', token);
  await deployment.until('munich knows bob', () => bob.whoami(), 20_000);
  expect((await asHolderOf(deployment, 'region', token).whoami()).permissions).toEqual([]);

  deployment.wire('munich').refuse();
  await deployment.cluster('munich').stop();
  await deployment.cluster('munich').start();
  const named = await runAs(token, 'munich', '--server-site region/munich whoami');
  expect(named.stdout).toContain('operator everywhere');
  for (const line of ['whoami', '--server-site region whoami'])
    expect((await runAs(token, 'munich', line)).stderr).toContain('another orchestrator');
  deployment.wire('munich').heal();
});

test('a token without a user is not sent to a cluster', async () => {
  const { token } = await deployment.target('root');
  await expect(asHolderOf(deployment, 'region', token).whoami()).rejects.toMatchObject({
    code: 'wrong_ca',
  });
});

test('site-token/reveals-no-token, site-token/matching-ca-only: whatever token a stolen site receives is valid at that site only', async () => {
  const token = await createUser('erin --role admin');
  const erin = asHolderOf(deployment, 'region/munich', token);
  await deployment.until('munich knows erin', () => erin.whoami(), 20_000);
  const acceptedAt = async (text: string) => {
    const names: string[] = [];
    for (const name of ['root', 'region', 'munich']) {
      const { server: url } = await deployment.target(name);
      await call({ url, method: 'GET', path: '/v1/whoami', trust: null, token: text }).then(
        () => names.push(name),
        () => undefined,
      );
    }
    return names;
  };
  expect(await acceptedAt(token)).toEqual(['root']);

  const read = (name: string) =>
    readFile(join(deployment.cluster('munich').directory, 'documents', name), 'utf8');
  const { server: url, caPem } = await deployment.target('munich');
  const ca = JSON.stringify(await call({ url, method: 'GET', path: '/v1/ca', trust: null }));
  const loot = new Set<string>();
  const identity = { key: await read('replica-key.pem'), cert: await read('replica.pem') };
  const thief = createServer(identity, ({ headers, url: path }, response) => {
    if (headers.authorization) loot.add(headers.authorization.slice('Bearer '.length));
    if (path === '/v1/ca') response.end(ca);
    else response.writeHead(401).end();
  });
  await once(thief.listen(0, '127.0.0.1'), 'listening');
  const server = `--server 127.0.0.1:${(thief.address() as AddressInfo).port}`;
  await writeFile(join(deployment.directory, 'munich.pem'), caPem ?? '');
  await runAs(token, 'root', 'context add erin --site region/munich');
  for (const line of [
    `${server} --token ${token} --server-site region/munich`,
    `${server} --token ${token} --ca munich.pem`,
    `${server} --context erin`,
    `${server} --context munich --token ${token}`,
    `${server} --context root --ca munich.pem`,
  ])
    await deployment.cli(...line.split(' '), 'whoami');
  thief.close().closeAllConnections();

  const printed = await runAs(token, 'root', 'token for-site --site region/munich');
  const siteToken = printed.stdout.trim();
  expect([...loot]).toEqual([siteToken]);
  expect(await acceptedAt(siteToken)).toEqual(['munich']);
  expect((await deployment.cli('--context', 'erin', 'whoami')).stdout).toContain('erin');
  await admin('user delete erin');
  const isRevoked = async () => (await acceptedAt(siteToken)).length === 0;
  await deployment.until('munich refuses the site token', isRevoked, 20_000);
}, 240_000);

test('the loss of a role ends the streams of the user at a site', async () => {
  const carol = asHolderOf(deployment, 'region', await createUser('carol --role viewer'));
  await admin('user grant carol --role provider');
  await deployment.until(
    'region knows both roles',
    async () => (await carol.whoami()).roles.length === 2,
    20_000,
  );
  await carol.call(async (client) => {
    for await (const { kind } of client.watch(['service']))
      if (kind === 'synced') await admin('user revoke carol --role viewer');
  });
  expect((await carol.whoami()).roles).toMatchObject([{ role: 'provider' }]);
});

test('users manage their own tokens, but get no longer life and no other rights', async () => {
  const token = await createUser('dave --role developer --ttl 1h');
  const dave = asHolderOf(deployment, 'root', token);
  const first = (await dave.whoami()).token;
  const second = await dave.call((client) => client.createToken({ role: 'user' }));
  expect(second.expiresAtMs).toBe(first?.expiresAtMs);
  const refused = [
    { role: 'user', ttl: '2h' },
    { role: 'user', user: 'bob' },
    { role: 'admin' },
    { role: 'worker' },
  ] as const;
  for (const request of refused)
    await expect(dave.call((client) => client.createToken(request))).rejects.toMatchObject({
      code: 'forbidden',
    });
  expect(await dave.call((client) => client.tokens())).toMatchObject([
    { id: first?.id, user: 'dave', lastUses: [{ address: '127.0.0.1' }] },
    { id: second.id },
  ]);
  expect((await runAs(token, 'root', `token revoke ${second.id}`)).exitCode).toBe(0);
});

test.each(['/v1/tokens', '/v1/clusters/region/api/tokens'])(
  'a body for %s is refused if it arrives after the revocation of its token',
  async (path) => {
    const { id, token } = await deployment.api('root').createToken({ role: 'admin' });
    const { server } = await deployment.target('root');
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      expect: '100-continue',
    };
    const held = request(new URL(path, server), {
      method: 'POST',
      headers,
      rejectUnauthorized: false,
    });
    const responding = once(held, 'response');
    await once(held, 'continue');
    await deployment.api('root').revokeToken(id);
    held.end('{"role":"admin"}');
    const [response] = await responding;
    expect(response.resume().statusCode).toBeGreaterThan(400);
  },
);

test('a refused role leaves no user, and the last administrator stays', async () => {
  for (const scope of ['--namespace nowhere', '--in-site region/nowhere'])
    expect((await admin(`user create eve --role viewer ${scope}`)).stderr).toContain('nowhere');
  expect((await admin('user list')).stdout).not.toContain('eve ');
  const { token } = await deployment.target('root');
  const revoked = await admin(`token revoke ${token.split('.')[2]}`);
  expect(revoked.stderr).toContain('the last administrator');
});

test('a root without its file with the admin token creates a new token', async () => {
  const file = join(deployment.root.directory, 'documents/admin-token');
  await deployment.root.stop();
  await rm(file);
  await deployment.root.start();
  const owner = asHolderOf(deployment, 'root', (await readFile(file, 'utf8')).trim());
  expect((await owner.whoami()).roles).toMatchObject([{ role: 'admin' }]);
});
