/** `tendril login` at a real provider, and what its user may do on the machines of a cluster. */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { call } from '../../src/adapters/tls/call.ts';
import { certificateFingerprint } from '../../src/adapters/tls/fingerprint.ts';
import { changeConfig, loadConfig } from '../../src/cli/context/config-file.ts';
import { defaultClientId } from '../../src/core/model/oidc.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { IdentityProvider } from '../rig/identity-provider.ts';
import { startCommand } from '../rig/running-command.ts';

const WAIT_MS = 20_000;

let provider: IdentityProvider;
let site: Deployment;

const manifest = (kind: string, name: string, spec: object) =>
  JSON.stringify({ apiVersion: 'tendril/v1', kind, metadata: { name }, spec });
const apply = (context: string, text: string) =>
  site.cliWithInput(text, '--context', context, 'apply', '-f', '-');
const asAda = (...words: string[]) => site.cli('--context', 'ada', ...words);

async function declare(kind: string, name: string, spec: object): Promise<void> {
  expect(await apply('root', manifest(kind, name, spec))).toMatchObject({ exitCode: 0 });
}

async function tokenOf(context: string): Promise<string | undefined> {
  const { contexts } = await loadConfig({ env: site.env, home: site.directory });
  return contexts.find(({ name }) => name === context)?.token;
}

const fingerprintOf = async (name: string) =>
  certificateFingerprint((await site.target(name)).caPem ?? '');
const clientIdOf = async (name: string) => defaultClientId(await fingerprintOf(name));

async function signIn(...words: string[]): Promise<void> {
  const login = startCommand(site, ...words);
  const code = await site.until(
    'a code',
    () => /the code (\S+)\./.exec(login.said.stderr)?.[1],
    WAIT_MS,
  );
  await provider.confirm(code, 'ada');
  expect(await login.ended, login.said.stderr).toBe(0);
}

/** A server with the keys of ulm, whose responses the test chooses. */
async function hostileSite() {
  const read = (file: string) =>
    readFile(join(site.node('ulm').directory, 'documents', file), 'utf8');
  const ownCa = await read('ca.pem');
  const claims = { ca: () => ownCa, clientId: '', issuer: provider.issuer };
  const identity = { key: await read('replica-key.pem'), cert: await read('replica.pem') };
  const server = createServer(identity, ({ url }, response) => {
    const login = { issuer: claims.issuer, clientId: claims.clientId };
    const body = url === '/v1/ca' ? { caPem: claims.ca(), nowMs: Date.now() } : login;
    response.setHeader('content-type', 'application/json').end(JSON.stringify(body));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const words = [
    'login',
    'shop',
    '--server',
    url,
    '--fingerprint',
    await fingerprintOf('ulm'),
    '--issuer',
    provider.issuer,
  ];
  return { claims, ownCa, words };
}

beforeAll(async () => {
  provider = await IdentityProvider.start();
  site = await startDeployment({
    clusters: { ulm: 1 },
    flags: (name) => (name === 'root' ? ['--oidc-issuer', provider.issuer] : []),
  });
  provider.clientIds.push(await clientIdOf('root'), await clientIdOf('ulm'));
  await provider.replaceKey();
  await declare('Namespace', 'shop', {});
  await declare('RoleBinding', 'shop', {
    role: 'developer',
    groups: ['shop-team'],
    namespaces: ['shop'],
  });
});

afterAll(async () => {
  await site?.close();
  provider?.close();
});

test('site-token/client-chooses-issuer: a site cannot name a provider of its own', async () => {
  const { claims, words } = await hostileSite();
  claims.clientId = await clientIdOf('ulm');
  expect((await site.cli(...words.slice(0, -2))).stderr).toContain('--issuer');
  provider.groups.set('ada', []);
  await signIn(...words);
  claims.issuer = 'http://127.0.0.1:1';
  for (const again of [words, ['--context', 'shop', 'login']])
    expect((await site.cli(...again)).stderr).toContain('--issuer');
});

test('site-token/client-chooses-audience: a site gets no ID token that the root accepts', async () => {
  provider.groups.set('ada', ['shop-team']);
  const { claims, ownCa, words } = await hostileSite();
  const root = await site.target('root');
  claims.clientId = await clientIdOf('root');
  expect((await site.cli(...words)).stderr).toContain('may belong to another orchestrator');
  expect((await site.cli(...words, '--client-id', 'tendril')).stderr).toContain('may belong');
  // The first response sets up TLS. The second one would make the root's client id look right.
  for (const forged of [`${root.caPem}`, `${root.caPem}${ownCa}`]) {
    const responses = [ownCa];
    claims.ca = () => responses.pop() ?? forged;
    expect((await site.cli(...words)).stderr).toContain('reports a different CA');
  }

  Object.assign(claims, { ca: () => ownCa, clientId: await clientIdOf('ulm') });
  await signIn(...words);
  const request = { url: root.server, trust: null, method: 'GET', path: '/v1/whoami' } as const;
  await expect(call({ ...request, token: await tokenOf('shop') })).rejects.toThrow(
    'a different client',
  );
  // The site is stolen after the first login.
  claims.clientId = await clientIdOf('root');
  expect((await site.cli('--context', 'shop', 'login')).stderr).toContain('may belong');
});

test('site-token/client-chooses-audience: a client id that the provider has chosen counts once the user has named it', async () => {
  const { claims, words } = await hostileSite();
  claims.clientId = 'tendril';
  expect((await site.cli(...words)).stderr).toContain('--client-id');
  await signIn(...words, '--client-id', 'tendril');
  await signIn('--context', 'shop', 'login');
});

test('a later login sends the stored client secret, until the user removes it', async () => {
  const { claims, words } = await hostileSite();
  claims.clientId = 'tendril';
  provider.groups.set('ada', []);
  await signIn(...words, '--client-id', 'tendril');
  await changeConfig({ env: site.env, home: site.directory }, (config) => ({
    ...config,
    contexts: config.contexts.map((one) =>
      one.login ? { ...one, login: { ...one.login, clientSecret: 's' } } : one,
    ),
  }));
  // The provider refuses a secret from a public client.
  expect((await site.cli('--context', 'shop', 'login')).stderr).toContain('--client-secret');
  await signIn('--context', 'shop', 'login', '--client-secret', '');
});

test('a user signs in, and has the roles of her groups, also in a cluster', async () => {
  provider.groups.set('ada', ['shop-team']);
  // So short that each command renews it.
  provider.idTokenSeconds = 20;
  const { caPem, server } = await site.target('root');
  const words = ['login', 'ada', '--server', server, '--issuer', provider.issuer, '--fingerprint'];
  expect((await site.cli(...words, '0'.repeat(64))).stderr).toContain('a different fingerprint');
  await signIn(...words, certificateFingerprint(caPem ?? ''));
  const first = await tokenOf('ada');

  // At the same time, because the provider ends a login whose refresh token is used twice.
  const answers = await Promise.all([asAda('whoami'), asAda('whoami', '--site', 'ulm')]);
  for (const { stderr, stdout } of answers)
    expect(stdout, stderr).toMatch(/oidc:ada@example.org.*developer/s);
  expect(await tokenOf('ada')).not.toBe(first);
  expect((await asAda('get', 'users')).stderr).toContain('users.read');
  expect((await site.cli('--context', 'ulm', 'login', 'x')).stderr).toContain('--oidc-issuer');
});

test('a verified address has its role in a cluster, and an unverified one is only a name', async () => {
  const email = 'bo@example.org';
  await declare('RoleBinding', 'bo', { role: 'viewer', users: [email] });
  const aud = await clientIdOf('root');
  const as = async (claims: object, ...words: string[]) => {
    const token = await provider.sign({ aud, email, exp: 2 ** 32, ...claims });
    return site.cli('--context', 'root', '--token', token, ...words);
  };
  await site.until(
    'the role at the site',
    async () =>
      /viewer/.test((await as({ email_verified: true }, 'whoami', '--site', 'ulm')).stdout),
    WAIT_MS,
  );
  expect((await as({}, 'whoami')).stdout).toMatch(/oidc:bo@example.org.*Roles:\s+none/s);
  await declare('Config', 'note.shop', { data: { a: 'b' } });
  const deleted = await as({ sub: 'x7', groups: ['shop-team'] }, 'delete', 'config', 'note.shop');
  expect(deleted).toMatchObject({ exitCode: 0 });
  const { stdout } = await site.cli('--context', 'root', 'audit', 'list');
  expect(stdout).toContain('by oidc:bo@example.org (unverified, sub:x7)');
});

test('she gets access to machines while her namespace allows it', async () => {
  const spec = { runtime: 'process', command: ['sleep', '1000000'], user: 'nobody' };
  const service = manifest('Service', 'gpio.shop', spec);
  expect((await apply('ada', service)).stderr).toContain('the user nobody needs host.user');
  await declare('Namespace', 'shop', { allow: { users: ['nobody'] } });
  expect(await apply('ada', service)).toMatchObject({ exitCode: 0 });
  const [instance] = await site.running('root', 'gpio.shop', 1);
  const exec = () => asAda('exec', 'gpio.shop', '--', 'id', '-un');
  expect(await exec()).toMatchObject({ stdout: 'nobody\n' });

  await declare('Namespace', 'shop', {});
  expect((await exec()).stderr).toContain('the user nobody needs host.user');
  expect((await asAda('events', '-n', 'shop')).stdout).toContain('still uses the user nobody');
  expect(await site.running('root', 'gpio.shop', 1)).toMatchObject([{ id: instance?.id }]);
  expect(await asAda('delete', 'service', 'gpio.shop')).toMatchObject({ exitCode: 0 });
});

test('a trusted label counts when the node and its cluster have it', async () => {
  const label = (...words: string[]) => site.cli('--context', 'root', ...words, 'trusted/zone=pci');
  await label('node', 'label', 'ulm/ulm-1');
  await site.apply('root', 'pay', { placement: { labels: { 'trusted/zone': 'pci' } } });
  await site.until(
    'the reason',
    async () =>
      (await site.api('root').instances('pay'))[0]?.reason.includes('itself lacks this label'),
    WAIT_MS,
  );
  expect(await label('cluster', 'label', 'ulm')).toMatchObject({ exitCode: 0 });
  await site.running('root', 'pay', 1);
});

test('the provider takes her groups and her login away', async () => {
  provider.groups.set('ada', []);
  expect((await asAda('get', 'services', '-n', 'shop')).stderr).toContain('services.read');
  provider.idTokenSeconds = 1;
  await asAda('whoami');
  provider.groups.delete('ada');
  await site.until(
    'the login has ended',
    async () => (await asAda('whoami')).stderr.includes('Sign in again: tendril login'),
    WAIT_MS,
  );
});
