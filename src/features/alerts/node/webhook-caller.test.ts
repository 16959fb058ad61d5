import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../../../../test/rig/free-port.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { alertLimits } from '../core/limits.ts';
import { createWebhook } from './http-webhook.ts';
import { WebhookCaller } from './webhook-caller.ts';

const cipher = {
  seal: (text: string) => text,
  open: (text: string) => text,
  digest: (text: string) => text,
};
const clock = new VirtualClock();
/** Each name leads to this machine. */
const webhook = createWebhook(async (host) => {
  if (host === 'unknown.test') throw Object.assign(new Error(host), { code: 'ENOTFOUND' });
  return [{ address: host === 'mapped.test' ? '::ffff:127.0.0.1' : '127.0.0.1', family: 4 }];
});
const caller = new WebhookCaller({
  clock,
  openWebhook: async () => webhook,
  cipher: () => cipher,
});

let server: Server | undefined;
afterEach(() => {
  server?.closeAllConnections();
  server?.close();
});

/** A receiver that does this with each message. */
async function listen(
  answer: (response: ServerResponse, request: IncomingMessage) => void,
): Promise<string> {
  server = createServer((request, response) => answer(response, request)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

async function problemWith(to: string, allowsLocal = true): Promise<string | null> {
  const answer = await caller.call({
    type: 'callWebhook',
    alert: 'busy',
    upTo: 3,
    to,
    allowsLocal,
    body: '{}',
  });
  expect(answer).toMatchObject({ type: 'webhookAnswered', alert: 'busy', upTo: 3 });
  return (answer as { readonly problem: string | null }).problem;
}

test('a webhook gets JSON, with the login of its address', async () => {
  const seen: unknown[] = [];
  const host = await listen((response, request) => {
    const { headers, method, url } = request;
    request.once('data', (body) => {
      seen.push([method, url, headers['content-type'], headers.authorization, String(body)]);
      response.writeHead(204).end();
    });
  });
  expect(await problemWith(`http://ada:word@${host}/hook?x=1`)).toBeNull();
  const login = `Basic ${Buffer.from('ada:word').toString('base64')}`;
  expect(seen).toEqual([['POST', '/hook?x=1', 'application/json', login, '{}']]);
});

test('the parameters of a format join those of the address', async () => {
  const urls: unknown[] = [];
  const host = await listen((response, { url }) => response.end(String(urls.push(url))));
  const call = {
    type: 'callWebhook',
    alert: 'busy',
    upTo: 1,
    allowsLocal: true,
    body: '{}',
  } as const;
  await caller.call({ ...call, to: `http://${host}/a?thread_id=7`, parameters: { wait: 'true' } });
  await caller.call({ ...call, to: `http://${host}/a?sp=%2Frun&sig=a~b` });
  expect(urls).toEqual(['/a?thread_id=7&wait=true', '/a?sp=%2Frun&sig=a~b']);
});

test.each([
  [404, {}, 'it responded with status 404'],
  [307, { location: 'http://127.0.0.1:1/' }, 'it responded with status 307'],
])('a webhook that answers %i has not accepted the message', async (status, headers, problem) => {
  const host = await listen((response) => void response.writeHead(status, headers).end());
  expect(await problemWith(`http://${host}/secret`)).toBe(problem);
});

test('a webhook that never answers is given up', async () => {
  const host = await listen(() => clock.advance(alertLimits.webhookTimeoutMs));
  expect(await problemWith(`http://${host}/`)).toBe('timed out waiting for a response');
});

test('a problem does not name the address, which may contain a secret', async () => {
  const port = await freePort();
  const problems = [
    await problemWith(`http://ada:word@127.0.0.1:${port}/secret`),
    await problemWith(`https://127.0.0.1:99999/secret`),
    await problemWith(`https://${await listen(() => undefined)}/secret`),
  ];
  expect(problems).toEqual([
    'connection refused',
    'the address is not valid',
    expect.stringContaining('it cannot be reached'),
  ]);
  expect(problems.join()).not.toMatch(/secret|word/);
});

test('a replica without the key of the voters says so', async () => {
  const other = new WebhookCaller({ clock, openWebhook: async () => webhook, cipher: () => null });
  const call = {
    type: 'callWebhook',
    alert: 'busy',
    upTo: 1,
    to: 'x',
    allowsLocal: false,
    body: '',
  } as const;
  expect(await other.call(call)).toMatchObject({ problem: expect.stringContaining('yet') });
});

test.each([
  'http://127.0.0.1',
  'http://[::ffff:127.0.0.1]',
  'http://localhost',
  'http://hook.test',
  'https://hook.test',
  'http://mapped.test',
])('alerts/no-local-webhooks: %s gets no connection', async (origin) => {
  const [, port] = (await listen((response) => response.end())).split(':');
  let connections = 0;
  server?.on('connection', () => connections++);
  expect(await problemWith(`${origin}:${port}/secret`, false)).toContain('allowLocal: true');
  expect(connections).toBe(0);
});

test('a proxy on this machine is used, but not for a name that leads to this machine', async () => {
  const urls: unknown[] = [];
  const proxy = await listen((response, { url }) => response.end(String(urls.push(url))));
  vi.stubEnv('HTTP_PROXY', proxy.replace('127.0.0.1', 'localhost'));
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await problemWith('http://hook.test/a', false)).toContain('allowLocal: true');
  expect(await problemWith('http://unknown.test/b', false)).toBeNull();
  expect(urls).toEqual(['http://unknown.test/b']);
});
