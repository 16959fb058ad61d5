import { once } from 'node:events';
import {
  createServer as createHttpServer,
  type IncomingMessage,
  type RequestListener,
} from 'node:http';
import { type AddressInfo, connect as connectTcp, createServer as createTcpServer } from 'node:net';
import { afterEach, beforeAll, describe, expect, it } from 'vitest';
import { unreachableMachine } from '../../../test/rig/unreachable-machine.ts';
import { Authority, makeAuthority } from '../../adapters/tls/authority.ts';
import { SecureServer } from '../../adapters/tls/secure-server.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { ERRORS, type ErrorCode } from '../../core/model/errors.ts';
import { ApiTransport } from './transport.ts';

let authority: Authority;
let foreign: Authority;
const closing: (() => Promise<unknown>)[] = [];
beforeAll(async () => {
  authority = new Authority(await makeAuthority(Date.now()));
  foreign = new Authority(await makeAuthority(Date.now()));
});
afterEach(async () => {
  for (const close of closing.splice(0)) await close();
});

async function serve(
  request: RequestListener,
  identity?: Awaited<ReturnType<Authority['makeServerIdentity']>>,
): Promise<string> {
  const server = new SecureServer({
    host: '127.0.0.1',
    port: 0,
    identity: identity ?? (await authority.makeServerIdentity([], Date.now())),
    request,
    onRefused: () => {},
  });
  await server.open();
  closing.push(() => server.close());
  return `https://127.0.0.1:${server.port}`;
}

function connect(
  server: string,
  given: {
    readonly token?: string;
    readonly caPem?: string | null;
    readonly servers?: readonly string[];
    readonly retryMs?: number;
  } = {},
): ApiTransport {
  const target = {
    origin: 'test',
    server,
    servers: given.servers,
    token: given.token ?? 'secret',
    caPem: given.caPem === undefined ? authority.caPem : given.caPem,
  };
  const transport = new ApiTransport(target, new AbortController().signal, {
    retryMs: given.retryMs,
  });
  closing.push(() => transport.close());
  return transport;
}

const answer =
  (body: unknown): RequestListener =>
  (_, response) =>
    response.end(JSON.stringify(body));

it('a WebSocket with an invalid address leaves no timer that would end the process', async () => {
  const transport = connect('https://127.0.0.1:1');
  await import('./web-socket.ts');
  const timers = () => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;
  const before = timers();
  await expect(transport.openSocket('/v1/debug/web/exec#x', () => null)).rejects.toThrow(
    'fragment',
  );
  expect(timers()).toBeLessThanOrEqual(before);
});

describe('a request whose answer is lost', () => {
  it('is sent again with the same key; other requests have other keys', async () => {
    const keys: unknown[] = [];
    const server = await serve((request, response) => {
      keys.push(request.headers['idempotency-key']);
      if (keys.length === 1) request.socket.destroy();
      else response.end('{"done":true}');
    });
    const transport = connect(server);
    expect(
      await transport.json('POST', '/v1/services/web/scale', { body: { replicas: 1 } }),
    ).toEqual({ done: true });
    await transport.json('POST', '/v1/services/web/scale', { body: { replicas: 1 } });
    expect(keys).toHaveLength(3);
    expect(keys[0]).toBe(keys[1]);
    expect(keys[2]).not.toBe(keys[0]);
  });

  it('is also sent again if the answer is incomplete', async () => {
    let asked = 0;
    const server = await serve((_, response) => {
      if (++asked > 1) return void response.end('{}');
      response.writeHead(200, { 'content-length': 100 });
      response.write('{"half":');
      response.socket?.end();
    });
    expect(await connect(server).json('GET', '/v1/status')).toEqual({});
  });

  it.each([200, 503])('times out if the body of a %i response stops arriving', async (status) => {
    const server = await serve((_, response) => {
      response.writeHead(status, { 'content-length': 100 });
      response.write('{"half":');
    });
    await expect(connect(server, { retryMs: 500 }).json('GET', '/v1/nodes')).rejects.toMatchObject({
      code: 'unreachable',
      message: expect.stringContaining('the response stopped arriving'),
    });
  });

  it('is not sent again after a refusal', async () => {
    let asked = 0;
    let code: ErrorCode = 'conflict';
    const server = await serve((_, response) => {
      asked++;
      response.writeHead(503).end(
        JSON.stringify({
          error: { code, message: `${ERRORS[code].message}: so it is`, hint: '', details: [] },
        }),
      );
    });
    await expect(connect(server).json('POST', '/v1/apply')).rejects.toMatchObject({
      code: 'conflict',
      message: 'Conflict: so it is',
    });
    code = 'unavailable';
    await expect(connect(server).json('GET', '/v1/instances/web-1/logs')).rejects.toMatchObject({
      code: 'unavailable',
    });
    expect(asked).toBe(2);
  });

  it('is sent again if the leader of a write loses its leadership', async () => {
    const keys: unknown[] = [];
    const server = await serve((request, response) => {
      keys.push(request.headers['idempotency-key']);
      if (keys.length === 1)
        response.writeHead(503).end(
          JSON.stringify({
            error: { code: 'unavailable', message: 'shutting down', hint: '', details: [] },
          }),
        );
      else response.end('{"done":true}');
    });
    expect(await connect(server).json('POST', '/v1/apply')).toEqual({ done: true });
    expect(keys).toHaveLength(2);
    expect(keys[0]).toBe(keys[1]);
  });
});

it('a request that waits for an event has all of its time after the wait', async () => {
  let happen = () => {};
  const event = new Promise<void>((resolve) => {
    happen = resolve;
  });
  const server = await serve((_, response) => void event.then(() => response.end('{}')));
  const ask = (waitMs?: number) =>
    connect(server, { retryMs: 150 }).json('GET', '/v1/runs/a', { waitMs });
  const answered = ask(20_000);
  await expect(ask()).rejects.toThrow();
  happen();
  expect(await answered).toEqual({});
});

describe('one of several replicas', () => {
  it('is skipped if its machine does not accept the connection', async () => {
    const { port, stop } = await unreachableMachine();
    closing.push(stop);
    const dead = `https://127.0.0.1:${port}`;
    const alive = await serve(answer({ ok: true }));
    const transport = connect(dead, { servers: [dead, alive] });
    expect(await transport.json('GET', '/v1/status')).toEqual({ ok: true });
    expect(transport.servers).toEqual([alive, dead]);
  });

  it('is skipped by each of several parallel requests', async () => {
    const gone = await serve(answer({}));
    await closing.at(-1)?.();
    const alive = await serve(answer({ ok: true }));
    const transport = connect(gone, { servers: [gone, alive] });
    const answers = await Promise.all(
      Array.from({ length: 8 }, () => transport.json('GET', '/v1/status')),
    );
    expect(answers).toEqual(Array(8).fill({ ok: true }));
  });

  it('is skipped if it accepts the request but does not answer', async () => {
    const heard: unknown[] = [];
    const silent = await serve((request) => void heard.push(request.headers['idempotency-key']));
    const alive = await serve((request, response) => {
      heard.push(request.headers['idempotency-key']);
      response.end('{"ok":true}');
    });
    expect(await connect(silent, { servers: [silent, alive] }).json('POST', '/v1/apply')).toEqual({
      ok: true,
    });
    expect(heard).toHaveLength(2);
    expect(heard[0]).toBe(heard[1]);
  });

  it('provides the CA if another one is unreachable or has another CA', async () => {
    const listener: RequestListener = (request, response) =>
      response.end(
        JSON.stringify(
          request.url === '/v1/ca' ? { caPem: authority.caPem, nowMs: 0 } : { ok: true },
        ),
      );
    const impostor = await serve(
      (_, response) => response.end(JSON.stringify({ caPem: foreign.caPem, nowMs: 0 })),
      await foreign.makeServerIdentity([], Date.now()),
    );
    const gone = await serve(answer({}));
    await closing.at(-1)?.();
    const alive = await serve(listener);
    const token = `tdl1.${authority.caFingerprint}.abcd.${'s'.repeat(43)}`;
    const servers = [impostor, gone, alive];
    expect(
      await connect(impostor, { token, caPem: null, servers }).json('GET', '/v1/status'),
    ).toEqual({ ok: true });
    // Without another replica, the error is reported.
    await expect(
      connect(impostor, { servers: [impostor, gone] }).json('GET', '/'),
    ).rejects.toMatchObject({ code: 'wrong_ca' });
  });

  it('accepts only addresses from an answer', async () => {
    const told =
      'https://other:7443 http://x ftp://y https://a/b https://[:: nonsense https://third:1';
    const server = await serve((_, response) =>
      response.setHeader('tendril-replicas', told).end('{}'),
    );
    const transport = connect(server);
    await transport.json('GET', '/v1/status');
    expect(transport.servers).toEqual([server, 'https://other:7443', 'https://third:1']);
  });
});

describe('the server', () => {
  it('is identified by its certificate, at any address', async () => {
    expect(
      await connect(
        await serve(answer({ at: 'an address that the certificate does not name' })),
      ).json('GET', '/'),
    ).toHaveProperty('at');
  });

  it('is refused before the request if another CA has signed its certificate', async () => {
    const requests: IncomingMessage[] = [];
    const server = await serve((request) => void requests.push(request));
    await expect(connect(server, { caPem: foreign.caPem }).json('GET', '/')).rejects.toMatchObject({
      code: 'wrong_ca',
    });
    expect(requests).toEqual([]);
  });

  it('is refused if its certificate has expired', async () => {
    const identity = await authority.makeServerIdentity([], Date.now() - 3_600_000, 1_000);
    await expect(connect(await serve(answer({}), identity)).json('GET', '/')).rejects.toMatchObject(
      {
        code: 'certificate_refused',
      },
    );
  });

  it('is checked with the hash in the token before the token is sent', async () => {
    const heard: (string | undefined)[] = [];
    const listener: RequestListener = (request, response) => {
      heard.push(request.headers.authorization);
      response.end(
        JSON.stringify(
          request.url === '/v1/ca' ? { caPem: authority.caPem, nowMs: 0 } : { ok: true },
        ),
      );
    };
    const server = await serve(listener);
    const token = `tdl1.${authority.caFingerprint}.abcd.${'s'.repeat(43)}`;
    expect(await connect(server, { token, caPem: null }).json('GET', '/v1/status')).toEqual({
      ok: true,
    });
    expect(heard).toEqual([undefined, `Bearer ${token}`]);

    // An attacker can send the true CA certificate, but has no certificate signed by it.
    heard.length = 0;
    const impostor = await serve(listener, await foreign.makeServerIdentity([], Date.now()));
    await expect(
      connect(impostor, { token, caPem: null }).json('GET', '/v1/status'),
    ).rejects.toMatchObject({ code: 'wrong_ca' });
    expect(heard).toEqual([undefined]);
    const other = `tdl1.${foreign.caFingerprint}.abcd.${'s'.repeat(43)}`;
    await expect(
      connect(server, { token: other, caPem: null }).json('GET', '/v1/status'),
    ).rejects.toMatchObject({
      code: 'wrong_ca',
    });
    expect(heard).toEqual([undefined, undefined]);
  });

  it('may be another program', async () => {
    const plain = createHttpServer(answer({}));
    await new Promise<void>((resolve) => {
      plain.listen(0, '127.0.0.1', resolve);
    });
    closing.push(async () => plain.close());
    const { port } = plain.address() as AddressInfo;
    await expect(connect(`https://127.0.0.1:${port}`).json('GET', '/')).rejects.toMatchObject({
      code: 'unreachable',
    });
    const page = await serve((_, response) => response.writeHead(502).end('<html>Bad gateway'));
    await expect(connect(page).json('GET', '/')).rejects.toThrow('not a Tendril API (HTTP 502)');
  });
});

describe('sizes', () => {
  it('an endless answer is refused', async () => {
    const server = await serve((_, response) => {
      const piece = Buffer.alloc(1024 * 1024, 0x20);
      const push = () => {
        while (response.write(piece)) if (response.destroyed) return;
        response.once('drain', push);
      };
      response.on('error', () => {});
      push();
    });
    await expect(connect(server).json('GET', '/')).rejects.toMatchObject({ code: 'too_large' });
  });

  it('a request above the limit is not sent', async () => {
    const body = { text: 'x'.repeat(limits.requestBodyBytes) };
    await expect(connect('https://127.0.0.1:1').json('POST', '/', { body })).rejects.toMatchObject({
      code: 'too_large',
    });
  });
});

/** Returns the address of a server that ignores the connection with this number, from 1. */
async function serveExcept(ignored: number): Promise<string> {
  const { port } = new URL(await serve(answer({ ok: true })));
  let connections = 0;
  const slow = createTcpServer((socket) => {
    socket.on('error', () => undefined).unref();
    if (++connections !== ignored)
      socket.pipe(connectTcp(Number(port), '127.0.0.1').on('error', () => undefined)).pipe(socket);
  }).listen(0, '127.0.0.1');
  await once(slow, 'listening');
  closing.push(async () => slow.close());
  return `https://127.0.0.1:${(slow.address() as AddressInfo).port}`;
}

it('an address that is too slow for the first round gets a second one', async () => {
  const transport = connect(await serveExcept(1), { servers: ['https://127.0.0.1:1'] });
  expect(await transport.json('GET', '/v1/status')).toEqual({ ok: true });
});

it('a connection that times out is tried again if the server has responded before', async () => {
  const transport = connect(await serveExcept(2));
  await transport.json('GET', '/v1/status');
  const site = transport.toCluster(['ulm']);
  closing.push(() => site.close());
  expect(await site.json('GET', '/v1/status')).toEqual({ ok: true });
});
