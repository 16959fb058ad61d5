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
import { fixedLogin, NoRouteToRegistry, Registries, RegistryClient } from './registry-client.ts';

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

function connect(
  host: string,
  { env = {}, signal = new AbortController().signal, username = 'ada' } = {},
): RegistryClient {
  const login = fixedLogin({ username, password: 'tiger' });
  const init = { image: `${host}/till:1`, login, signal };
  return new RegistryClient(new Registries(systemClock, env), init);
}

/** A registry that wants `token`. Its token server gives that to each request that `mayHave` it. */
async function serveWithToken(
  token: string,
  mayHave: (request: string) => boolean,
  listener: RequestListener = (_, response) => response.end('manifest'),
) {
  const requests: string[] = [];
  const host: string = await serve(async (request, response) => {
    const { headers, method, url = '' } = request;
    const seen = decodeURIComponent(
      `${method} ${url} ${headers.authorization} ${await text(request)}`,
    );
    requests.push(seen);
    if (url.startsWith('/token'))
      return mayHave(seen)
        ? response.end(JSON.stringify({ access_token: token }))
        : response.writeHead(method === 'POST' ? 400 : 401).end();
    if (headers.authorization === `Bearer ${token}`) return listener(request, response);
    const challenge = `Bearer realm="http://${host}/token",service="mock"`;
    return response.writeHead(401, { 'www-authenticate': challenge }).end();
  });
  return { host, requests };
}

const BASIC = `Basic ${btoa('ada:tiger')}`;

function redirectTo(host: string): RequestListener {
  return ({ url = '' }, response) =>
    response
      .writeHead(307, { location: `http://${host}${url.replace('till', 'shop/till')}` })
      .end();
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

test('images/login-stays-home: a redirect to another registry gets an anonymous token', async () => {
  const other = await serveWithToken('public', (seen) => seen.includes(':shop/till:pull'));
  const own = await serveWithToken('own', (seen) => seen.includes(BASIC), redirectTo(other.host));
  const client = connect(own.host);
  expect((await client.read('manifests', '1')).text).toBe('manifest');
  expect(await text(client.download('sha256:0', 0))).toBe('manifest');
  expect(other.requests.join()).not.toMatch(/Basic|Bearer own/);
  expect(own.requests.join()).not.toContain('public');
  expect(other.requests.filter((one) => one.includes('/token'))).toHaveLength(1);
});

test('a redirect to a private or an unlisted registry is refused with the name of that registry', async () => {
  const other = await serveWithToken('private', (seen) => seen.includes(BASIC));
  const host = await serve(redirectTo(other.host));
  await expect(connect(host).read('manifests', '1')).rejects.toThrow(
    `redirects to ${other.host}, which gets no login`,
  );
  await expect(
    connect(host, { env: { TENDRIL_REGISTRIES: host } }).read('manifests', '1'),
  ).rejects.toThrow(`${other.host}, which is not in TENDRIL_REGISTRIES`);
});

test('an identity token is exchanged by OAuth, and is refused once it has expired', async () => {
  let isValid = true;
  const { host, requests } = await serveWithToken('access', () => isValid);
  const read = () => connect(host, { username: '<token>' }).read('manifests', '1');
  expect((await read()).text).toBe('manifest');
  expect(requests[1]).toBe(
    'POST /token undefined grant_type=refresh_token&refresh_token=tiger&client_id=tendril&service=mock&scope=repository:till:pull',
  );
  isValid = false;
  await expect(read()).rejects.toMatchObject({ code: 'image_refused' });
});

test('images/login-stays-home: an identity token does not follow a redirect', async () => {
  const other = await serveWithToken('access', () => true);
  const realm = await serve(redirectTo(other.host));
  const host = await serve((_, response) =>
    response.writeHead(401, { 'www-authenticate': `Bearer realm="http://${realm}/token"` }).end(),
  );
  await expect(connect(host, { username: '<token>' }).read('manifests', '1')).rejects.toThrow(
    'redirects the login',
  );
  expect(other.requests).toEqual([]);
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
