/** Proxies that misbehave. test/long/proxies.test.ts uses real ones. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { sendRequest } from './http-client.ts';

const to = new URL('https://root.invalid:7443/');

function useProxy(value: string): void {
  vi.stubEnv('HTTPS_PROXY', value);
  onTestFinished(() => void vi.unstubAllEnvs());
}

async function startProxy(respond: (client: Socket) => void): Promise<void> {
  const server = createServer((client) =>
    client.on('error', () => undefined).once('data', () => respond(client)),
  ).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  useProxy(`127.0.0.1:${(server.address() as AddressInfo).port}`);
}

test.each([
  ['', 'closed the connection without a response'],
  ['SSH-2.0\r\n\r\n', 'is not an HTTP proxy'],
  [`HTTP/1.1 200 OK\r\n${'a'.repeat(100_000)}`, 'is not an HTTP proxy'],
  ['HTTP/1.1 503 No\r\n\r\n', 'cannot reach the server (status 503)'],
  ['HTTP/1.1 200 OK\r\n\r\n', 'disconnected before secure TLS connection'],
])('response %# fails the request', async (response, problem) => {
  await startProxy((client) => client.end(response));
  await expect(sendRequest({ to })).rejects.toThrow(problem);
});

test('an aborted request closes its connection to a silent proxy', async () => {
  const call = new AbortController();
  let closed: Promise<unknown> | undefined;
  await startProxy((client) => {
    closed = once(client, 'close');
    call.abort();
  });
  await expect(sendRequest({ to, signal: call.signal })).rejects.toThrow('aborted');
  await closed;
});

test.each([
  ['socks5://proxy', 'HTTPS_PROXY is not of the form'],
  ['127.0.0.1:9', 'the proxy 127.0.0.1:9 cannot be reached: ECONNREFUSED'],
])('HTTPS_PROXY=%s fails the request', async (value, problem) => {
  useProxy(value);
  await expect(sendRequest({ to })).rejects.toThrow(problem);
});
