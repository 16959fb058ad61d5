/** The device flow with providers that bend the standard, or whose responses get lost. */
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { afterAll, expect, test } from 'vitest';
import { refreshLogin, signIn } from '../../src/cli/context/provider-client.ts';
import { Exit } from '../../src/cli/exit-codes.ts';

type Reply = (response: ServerResponse) => unknown;
const json =
  (body: object, status = 200): Reply =>
  (response) =>
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));
const refusal = (error: string, status = 400) => json({ error }, status);

const CODE = { device_code: 'd', user_code: 'AB-CD', expires_in: 600, interval: 1 };
const PAGE = 'https://id.example/device';
const code = (fields: object = {}) => json({ ...CODE, verification_uri: PAGE, ...fields });
const TOKENS = { access_token: 'a', token_type: 'Bearer', id_token: 'first', refresh_token: 'r' };

const closers: (() => void)[] = [];
afterAll(() => {
  for (const close of closers) close();
});

/** A provider on loopback that responds to each POST with the next reply. */
async function startProvider(replies: Reply[], metadata: object = {}) {
  const forms: Record<string, string | undefined>[] = [];
  const server = createServer(async (request, response) => {
    const endpoints = { token_endpoint: issuer, device_authorization_endpoint: issuer };
    if (request.method === 'GET')
      return json({ issuer, jwks_uri: issuer, ...endpoints, ...metadata })(response);
    const { authorization } = request.headers;
    forms.push({ ...Object.fromEntries(new URLSearchParams(await text(request))), authorization });
    return replies.shift()?.(response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  closers.push(() => server.close().closeAllConnections());
  const issuer: string = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const interrupt = new AbortController();
  const shell = { interrupted: interrupt.signal, stderr: new PassThrough({ encoding: 'utf8' }) };
  return { forms, interrupt, shell, login: { issuer, clientId: 'cli' } };
}

test.concurrent("Google's page, secret, statuses and refresh", async () => {
  const { forms, login, shell } = await startProvider(
    [
      json({ ...CODE, verification_url: PAGE }),
      refusal('authorization_pending', 428),
      json(TOKENS),
      json({ ...TOKENS, id_token: 'second', refresh_token: undefined }),
    ],
    { scopes_supported: ['openid', 'email', 'profile'] },
  );
  const stored = { ...login, clientSecret: 's', refreshToken: 'r' };
  const first = await signIn(shell, { ...login, clientSecret: 's' });
  expect(first).toEqual({ token: 'first', login: stored });
  expect(shell.stderr.read()).toBe(`Open ${PAGE}\nand confirm the code AB-CD.\n`);
  expect(await refreshLogin(stored, 'r')).toEqual({ token: 'second', login: stored });
  expect(forms[0]?.scope).toBe('openid email profile');
  expect(forms.map((form) => form.client_secret)).toEqual(['s', 's', 's', 's']);
});

test.concurrent('a missing secret is named, and Basic is used if required', async () => {
  const missing = { error: 'invalid_request', error_description: 'Missing: client_secret' };
  const { forms, login } = await startProvider([json(missing, 400), json(TOKENS)], {
    token_endpoint_auth_methods_supported: ['client_secret_basic'],
  });
  await expect(refreshLogin(login, 'r')).rejects.toMatchObject({
    hint: expect.stringContaining('--client-secret'),
  });
  await refreshLogin({ ...login, clientSecret: 's' }, 'r');
  expect(forms.map((form) => form.authorization)).toEqual([undefined, `Basic ${btoa('cli:s')}`]);
});

test.concurrent('a client that is denied the profile signs in without it', async () => {
  const replies = [refusal('invalid_scope'), code(), json(TOKENS)];
  const { forms, login, shell } = await startProvider(replies);
  expect(await signIn(shell, login)).toMatchObject({ token: 'first' });
  expect(forms[1]?.scope).toBe('openid email groups offline_access');
});

test.concurrent.each<[string, Reply]>([
  ['no response', () => undefined],
  ['a closed connection', (response) => response.destroy()],
  ["a gateway's page", (response) => response.writeHead(502).end('<html>')],
  ['a server error', refusal('unknown_error', 500)],
  ['a rate limit', json({ message: 'later' }, 429)],
  ['temporarily_unavailable', refusal('temporarily_unavailable')],
  ['slow_down', refusal('slow_down', 403)],
])(
  'a poll is repeated after %s',
  async (_name, failure) => {
    const { login, shell } = await startProvider([code(), failure, json(TOKENS)]);
    expect(await signIn(shell, login)).toMatchObject({ token: 'first' });
  },
  60_000,
);

test.concurrent.each([
  [[code(), refusal('access_denied', 403)], 'the provider reports: access_denied'],
  [[code({ expires_in: 1 }), refusal('authorization_pending')], 'the code has expired'],
  [[code({ expires_in: 1 }), json({}, 503)], 'status 503'],
  [[code(), json({ ...TOKENS, id_token: undefined })], '"id_token"'],
  [[json({ ...CODE, verification_url: 'http://id.example' })], 'expected an https:// address'],
])('login %# ends with its reason', async (replies, reason) => {
  const { login, shell } = await startProvider(replies);
  await expect(signIn(shell, login)).rejects.toThrow(reason);
});

test.concurrent('Ctrl-C ends a poll that hangs', async () => {
  const replies = [code()];
  const { interrupt, login, shell } = await startProvider(replies);
  replies.push(() => interrupt.abort());
  await expect(signIn(shell, login)).rejects.toBeInstanceOf(Exit);
});
