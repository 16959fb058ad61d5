/** Registries that misbehave. test/long/third-party/image-registries.test.ts uses real ones. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { imageLimits } from '../core/limits.ts';
import { decompress } from '../formats/layer.ts';
import { NoRouteToRegistry, Registries, RegistryClient } from './registry-client.ts';

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function connect(host: string, { signal } = new AbortController()): RegistryClient {
  const login = { username: 'ada', password: 'tiger' };
  return new RegistryClient(new Registries(systemClock, {}), {
    image: `${host}/till:1`,
    login,
    signal,
  });
}

test('a rate-limited registry is not asked again before its Retry-After', async () => {
  let requests = 0;
  const client = connect(
    await serve((_, response) =>
      response.writeHead(429, { 'retry-after': `${300 + requests++}` }).end(),
    ),
  );
  for (const tag of ['1', '2'])
    await expect(client.read('manifests', tag)).rejects.toThrow(/rate limit.* [23]\d\d s/);
  expect(requests).toBe(1);
});

test('a stalled registry is distinguished from an unreachable one', async () => {
  const timeout = new AbortController();
  const stalled = connect(await serve(() => timeout.abort()), timeout).read('manifests', '1');
  await expect(stalled).rejects.toThrow('no response in time');
  await expect(stalled).rejects.not.toBeInstanceOf(NoRouteToRegistry);
  await expect(connect('127.0.0.1:1').read('manifests', '1')).rejects.toBeInstanceOf(
    NoRouteToRegistry,
  );
});

test('a redirect gets no credentials, and a server may ignore the range', async () => {
  const storage = await serve(({ headers }, response) =>
    response.end(`skip ${headers.authorization}`),
  );
  const host = await serve(({ headers }, response) =>
    response.writeHead(headers.authorization ? 307 : 401, { location: `http://${storage}/` }).end(),
  );
  expect(await text(connect(host).download('sha256:0', 5))).toBe('undefined');
});

test.each<[string, RequestListener]>([
  [
    'does not use TLS',
    (_, response) => response.writeHead(302, { location: 'http://metadata.invalid/' }).end(),
  ],
  ['too many redirects', (_, response) => response.writeHead(302, { location: '/' }).end()],
  [
    'is larger than',
    (_, response) => response.end(Buffer.alloc(imageLimits.imageDocumentBytes + 1)),
  ],
  ['the registry sent sha256:', (_, response) => response.end('{}')],
])('refuses a response with "%s"', async (problem, listener) => {
  await expect(connect(await serve(listener)).read('manifests', 'sha256:0')).rejects.toThrow(
    problem,
  );
});

test('a decompression bomb is refused', async () => {
  const member = gzipSync(Buffer.alloc(imageLimits.layerExpansionBytes / 128));
  const read = async () => {
    for await (const _ of decompress(Array(10_000).fill(member), 'the layer'));
  };
  await expect(read()).rejects.toThrow('expands to more than');
});
