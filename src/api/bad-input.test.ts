import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, describe, expect, test } from 'vitest';
import { limits } from '../core/base/limits/limits.ts';
import { CodedError } from '../core/model/errors.ts';
import {
  type ApiRig,
  begin,
  call,
  eventually,
  readText,
  response,
  startApi,
} from './testing/api-rig.ts';
import { ADMIN } from './testing/memory-backend.ts';

let rig: ApiRig;
afterEach(() => rig.close());

const MIB = 1024 * 1024;

/** Writes `totalBytes`, or until the connection closes. Returns the answer and the sent bytes. */
async function pour(path: string, totalBytes: number, headers: Record<string, string>) {
  const outgoing = begin(rig, path, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
  });
  const piece = Buffer.alloc(64 * 1024, ' ');
  let sent = 0;
  const more = () => {
    while (sent < totalBytes && !outgoing.destroyed) {
      sent += piece.length;
      if (!outgoing.write(piece)) return;
    }
  };
  outgoing.on('drain', more);
  const answered = response(outgoing);
  outgoing.on('error', () => {});
  more();
  const incoming = await answered;
  const text = await readText(incoming);
  outgoing.destroy();
  return { status: incoming.statusCode, json: JSON.parse(text), sent };
}

describe('bodies', () => {
  test('50 MB are refused early, with and without a length', async () => {
    rig = await startApi();
    for (const headers of [
      { 'content-length': String(50 * MIB) },
      { 'transfer-encoding': 'chunked' },
    ]) {
      const { status, json, sent } = await pour('/v1/apply', 50 * MIB, headers);
      expect(status).toBe(413);
      expect(json.error).toMatchObject({
        code: 'too_large',
        message: expect.stringContaining(String(limits.requestBodyBytes)),
      });
      // The limit, and the buffers on the way.
      expect(sent).toBeLessThan(25 * MIB);
    }
    expect((await call(rig, '/v1/health')).status).toBe(200);
  });

  test('an unauthenticated client is refused before its body is read', async () => {
    rig = await startApi();
    const { status, json } = await pour('/v1/apply', 50 * MIB, {
      'transfer-encoding': 'chunked',
      authorization: 'Bearer guess',
    });
    expect({ status, code: json.error.code }).toEqual({ status: 401, code: 'token_unknown' });
  });

  test('without a token, the limit is lower', async () => {
    const join = () => Promise.reject(new CodedError('token_unknown'));
    rig = await startApi({ admission: { caPem: '', peerOf: () => null, join, renew: join } });
    const body = { token: 't', name: 'n1', kind: 'node', csrPem: '-----BEGIN ', nowMs: 1 };
    expect((await call(rig, '/v1/join', { token: null, body })).json.error.code).toBe(
      'token_unknown',
    );
    const long = await call(rig, '/v1/join', {
      token: null,
      body: { ...body, more: 'x'.repeat(limits.unauthenticatedBodyBytes) },
    });
    expect({ status: long.status, code: long.json.error.code }).toEqual({
      status: 413,
      code: 'too_large',
    });
  });

  test('an endless body ends at the time limit, and the connection closes', async () => {
    rig = await startApi({ limits: { requestTimeoutMs: 20, lingerMs: 20 } });
    const outgoing = begin(rig, '/v1/apply', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
    });
    const answered = response(outgoing);
    outgoing.write('{"resources": [');
    const incoming = await answered;
    expect(incoming.statusCode).toBe(408);
    expect(JSON.parse(await readText(incoming)).error.code).toBe('too_slow');
    outgoing.on('error', () => {});
    await eventually(() => outgoing.socket?.destroyed !== false);
  });

  test('a client that first sends everything receives the answer', async () => {
    rig = await startApi();
    const head = `POST /v1/apply HTTP/1.1\r\nHost: x\r\nContent-Type: application/json\r\nContent-Length: ${16 * MIB}\r\n`;
    for (const [authorization, status] of [
      [`Authorization: Bearer ${ADMIN}\r\n`, '413'],
      ['', '401'],
    ]) {
      const client = connect(rig.port, '127.0.0.1');
      await new Promise((resolve) =>
        client.write(
          Buffer.concat([Buffer.from(`${head}${authorization}\r\n`), Buffer.alloc(16 * MIB)]),
          resolve,
        ),
      );
      expect((await text(client)).split('\r\n', 1)[0]).toContain(status);
    }
  });

  test('a client can disconnect in the middle', async () => {
    rig = await startApi();
    const outgoing = begin(rig, '/v1/apply', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
    });
    outgoing.on('error', () => {});
    await new Promise<void>((resolve) => {
      outgoing.write('{"resources": [', () => resolve());
    });
    outgoing.destroy();
    expect((await call(rig, '/v1/health')).status).toBe(200);
    expect(rig.defects).toEqual([]);
  });

  test('malformed JSON is reported with line and column', async () => {
    rig = await startApi();
    const { status, json } = await call(rig, '/v1/apply', { body: '{\n  "resources": [1,]\n}' });
    expect(status).toBe(400);
    expect(json.error).toMatchObject({
      code: 'invalid_request',
      message: 'The request is not valid: the body is not JSON',
      details: [{ field: '', message: 'unexpected "]" at line 2, column 19', line: 2, column: 19 }],
    });
    const early = await call(rig, '/v1/apply', { body: '{"resources": [' });
    expect(early.json.error.details[0].message).toBe(
      'unexpected end of input at line 1, column 16',
    );
  });

  test.each([
    ['nothing', undefined, 'is missing; expected an object'],
    ['an empty body', '', 'is missing; expected an object'],
    ['a list', '[]', 'expected an object, got a list'],
  ])('%s', async (_, body, message) => {
    rig = await startApi();
    const { status, json } = await call(rig, '/v1/apply', { method: 'POST', body });
    expect({ status, details: json.error.details }).toEqual({
      status: 400,
      details: [{ field: '', message }],
    });
  });

  test('another content type', async () => {
    rig = await startApi();
    for (const type of ['text/yaml', 'application/x-www-form-urlencoded', '///']) {
      const { status, json } = await call(rig, '/v1/tokens', {
        method: 'POST',
        body: 'a: b',
        headers: { 'content-type': type },
      });
      expect({ status, details: json.error.details }).toEqual({
        status: 400,
        details: [{ field: 'Content-Type', message: 'expected application/json' }],
      });
    }
  });

  test('deeply nested JSON is refused', async () => {
    rig = await startApi();
    const depth = 100_000;
    const { status } = await call(rig, '/v1/apply', {
      body: `{"resources":[${'['.repeat(depth)}${']'.repeat(depth)}]}`,
    });
    expect(status).toBe(400);
    const { status: prototype } = await call(rig, '/v1/services/web/scale', {
      body: '{"__proto__": {"replicas": 3}}',
    });
    expect(prototype).toBe(400);
    expect(rig.defects).toEqual([]);
  });
});

describe('headers', () => {
  test('too many headers', async () => {
    rig = await startApi();
    const socket = connect(rig.port, '127.0.0.1');
    const closed = new Promise((resolve) => {
      socket.once('close', resolve);
    });
    // The answer may be lost, if the client was still sending when the server closed.
    socket.on('error', () => {});
    socket.resume();
    const headers = Array.from({ length: 5_000 }, (_, i) => `X-H${i}: ${i}\r\n`).join('');
    socket.write(
      `GET /v1/status HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer ${ADMIN}\r\n${headers}\r\n`,
    );
    await closed;
    expect((await call(rig, '/v1/health')).status).toBe(200);
  });

  test('a repeated header, a very long path, unusual tokens', async () => {
    rig = await startApi();
    expect((await call(rig, `/v1/services/${'a'.repeat(5_000)}`)).status).toBeGreaterThanOrEqual(
      400,
    );
    expect((await call(rig, '/v1/instances?service=a&service=b')).json.error.details[0]).toEqual({
      field: '?service',
      message: 'expected text, got a list',
    });
    expect((await call(rig, '/v1/status', { method: 'QUERY' })).json.error).toMatchObject({
      code: 'invalid_request',
      details: [{ field: 'Content-Type' }],
    });
    for (const authorization of ['Bearer', 'Bearer  ', 'Basic YTpi', 'bearer a b'])
      expect(
        (await call(rig, '/v1/status', { token: null, headers: { authorization } })).json.error
          .code,
      ).toBe('unauthenticated');
    expect(rig.defects).toEqual([]);
  });
});
