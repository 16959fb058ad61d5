/** Tests the parts of the protocol that need no engine. */
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import * as z from 'zod/mini';
import { parseImageReference } from '../../../core/model/spec/image-name.ts';
import { containerExit, startRefusal } from '../container-exit.ts';
import { EngineHttp, jsonLines } from './engine-http.ts';
import { EngineImages } from './engine-images.ts';
import { engineSocketPath } from './engine-socket.ts';
import { LogFrames, timedPayloadOf, timedTerminalOutputOf } from './log-frames.ts';

test.each([
  ['busybox', 'busybox', 'latest', null],
  ['busybox:1.36', 'busybox', '1.36', null],
  ['localhost:5000/busybox', 'localhost:5000/busybox', 'latest', null],
  ['localhost:5000/group/busybox:1', 'localhost:5000/group/busybox', '1', null],
  ['busybox@sha256:ab', 'busybox', 'sha256:ab', 'sha256:ab'],
  ['localhost:5000/busybox:1@sha256:ab', 'localhost:5000/busybox', 'sha256:ab', 'sha256:ab'],
])('reads the image reference %s', (image, repository, version, digest) => {
  expect(parseImageReference(image)).toEqual({ repository, version, digest });
});

test('accepts a local socket in DOCKER_HOST, and explains why it refuses others', () => {
  expect(engineSocketPath(undefined)).toEqual({ ok: true, value: '/var/run/docker.sock' });
  expect(engineSocketPath('')).toEqual({ ok: true, value: '/var/run/docker.sock' });
  expect(engineSocketPath('unix:///run/podman/podman.sock')).toEqual({
    ok: true,
    value: '/run/podman/podman.sock',
  });
  expect(engineSocketPath('tcp://user:secret@10.0.0.1:2375')).toEqual({
    ok: false,
    error: 'DOCKER_HOST uses tcp://; only unix:///path is supported',
  });
  expect(engineSocketPath('somewhere')).toMatchObject({ ok: false });
});

test('explains how a container ended', () => {
  expect(containerExit(1, false).reason).toBe('exited with code 1');
  expect(containerExit(143, false).reason).toBe('killed by SIGTERM');
  expect(containerExit(137, true)).toEqual({
    exitCode: 137,
    reason: 'killed by SIGKILL (out of memory)',
  });
  expect(containerExit(255, false).reason).toBe('exited with code 255');
});

test('names a port in use in the same words after each attempt', () => {
  const endpoint = `endpoint web-1 (${'0a'.repeat(32)})`;
  const problem = 'Bind for 0.0.0.0:8080 failed: port is already allocated';
  const message = `driver failed programming external connectivity on ${endpoint}: ${problem}`;
  expect(startRefusal(message)).toMatchObject({
    code: 'port_in_use',
    message: `The port is in use: ${problem}`,
  });
});

test('says what to do about a host folder that does not exist', () => {
  const message = 'invalid mount config for type "bind": bind source path does not exist: /srv/db';
  expect(startRefusal(message).message).toContain('/srv/db does not exist on the node; mount its');
});

/** Splits `bytes` at `cuts`, as a network may do. */
function cut(bytes: Buffer, cuts: readonly number[]): Buffer[] {
  const at = [...new Set([0, ...cuts.map((each) => each % (bytes.length + 1)), bytes.length])].sort(
    (a, b) => a - b,
  );
  return at.slice(1).map((end, index) => bytes.subarray(at[index], end));
}

test('merges the frames of both streams, in chunks of any size', async () => {
  const payload = fc.uint8Array({ maxLength: 300 });
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(fc.constantFrom(1, 2), payload)),
      fc.array(fc.nat()),
      (frames, cuts) => {
        const bytes = Buffer.concat(
          frames.flatMap(([stream, content]) => {
            const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, 0]);
            header.writeUInt32BE(content.length, 4);
            return [header, content];
          }),
        );
        const demux = new LogFrames();
        const seen = cut(bytes, cuts).flatMap((chunk) => [...demux.payload(chunk)]);
        expect(Buffer.concat(seen)).toEqual(Buffer.concat(frames.map(([, content]) => content)));
      },
    ),
  );
});

test('gives each line one time, also if it has several frames', async () => {
  const frames = [
    '2026-03-01T12:00:00.123456789Z long ',
    '2026-03-01T12:00:00.200000000Z line\n',
    '2026-03-01T13:00:01+01:00 from Podman\n',
  ].map((text) => Buffer.from([1, 0, 0, 0, 0, 0, 0, text.length, ...Buffer.from(text)]));
  await fc.assert(
    fc.asyncProperty(fc.array(fc.nat()), async (cuts) => {
      let text = '';
      for await (const bytes of timedPayloadOf(Readable.from(cut(Buffer.concat(frames), cuts))))
        text += Buffer.from(bytes);
      expect(text).toBe(
        '2026-03-01T12:00:00.123Z long line\n2026-03-01T12:00:01.000Z from Podman\n',
      );
    }),
  );
});

test('reads the timestamps of a terminal, in chunks of any size', async () => {
  const output = Buffer.from('2026-03-01T12:00:00.123456789Z a b\r\n2026-03-01T13:00:01+01:00 c');
  await fc.assert(
    fc.asyncProperty(fc.array(fc.nat()), async (cuts) => {
      let text = '';
      for await (const bytes of timedTerminalOutputOf(Readable.from(cut(output, cuts))))
        text += Buffer.from(bytes);
      expect(text).toBe('2026-03-01T12:00:00.123Z a b\r\n2026-03-01T12:00:01.000Z c');
    }),
  );
});

test('reads JSON lines, in chunks of any size', async () => {
  const line = z.looseObject({ text: z.string() });
  await fc.assert(
    fc.asyncProperty(
      fc.array(fc.string({ unit: 'binary' })),
      fc.array(fc.nat()),
      async (texts, cuts) => {
        const bytes = Buffer.from(texts.map((text) => `${JSON.stringify({ text })}\n`).join(''));
        async function* chunks() {
          yield* cut(bytes, cuts);
        }
        const seen: string[] = [];
        for await (const { text } of jsonLines(line, chunks())) seen.push(text);
        expect(seen).toEqual(texts.map((text) => Buffer.from(text).toString()));
      },
    ),
  );
});

test.each([
  [{ errorDetail: { message: 'denied' } }, 'denied'],
  [{ error: 'denied' }, 'denied'],
  [{ errorDetail: { code: 500 } }, 'the engine gave no reason'],
])('a pull fails with the progress line %j', async (line, error) => {
  const folder = await mkdtemp(join(tmpdir(), 'tendril-engine-'));
  const lines = `{"status":"Pulling"}\n${JSON.stringify(line)}\n`;
  const server = createServer((_, response) => response.end(lines)).listen(join(folder, 'socket'));
  onTestFinished(() => {
    server.close();
    return rm(folder, { recursive: true });
  });
  await once(server, 'listening');
  const images = new EngineImages(new EngineHttp(join(folder, 'socket')));
  const transfer = { onProgress: () => undefined, signal: new AbortController().signal };
  expect(await images.pull('till:1', null, transfer)).toEqual({ ok: false, error });
});
