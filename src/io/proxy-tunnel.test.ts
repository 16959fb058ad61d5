/** Proxies that misbehave. test/long/network/proxies.test.ts uses real ones. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { sendRequest } from './http-client.ts';

const to = new URL('https://root.invalid:7443/');

function useProxy(value: string, variable = 'HTTPS_PROXY'): void {
  vi.stubEnv(variable, value);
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

test('HTTP_PROXY applies to an external server, and not to an instance', async () => {
  const proxy = createHttpServer(({ headers, url }, response) =>
    response.end(`${url} ${headers.host} ${headers['proxy-authorization']}`),
  ).listen(0, '127.0.0.1');
  onTestFinished(() => void proxy.close());
  await once(proxy, 'listening');
  useProxy(`ada:tiger@127.0.0.1:${(proxy.address() as AddressInfo).port}`, 'HTTP_PROXY');
  const hook = new URL('http://hook.invalid/a?b');
  expect(await text(await sendRequest({ to: hook, isExternal: true }))).toBe(
    `http://hook.invalid/a?b hook.invalid Basic ${btoa('ada:tiger')}`,
  );
  // Linux treats this address as loopback, but the proxy rules do not.
  await expect(sendRequest({ to: new URL('http://0.0.0.0:9/') })).rejects.toThrow('ECONNREFUSED');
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
