/** Both ends of declared calls, joined by a pair of streams. Time is virtual. */
import { once } from 'node:events';
import { type Duplex, duplexPair, PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import * as z from 'zod/mini';
import { CodedError } from '../core/model/errors.ts';
import { READ_LOGS } from '../core/model/messages/logs-call.ts';
import type { NodeCall } from '../core/model/messages/node-call.ts';
import { DELETE_VOLUME } from '../data/core/node-calls.ts';
import { VirtualClock } from '../sim/memory/clock.ts';
import { callNode } from './node-client.ts';
import { handle, type NodeCallHandler, NodeServer } from './node-server.ts';

const DOUBLE: NodeCall<{ value: number }, { value: number }> = {
  method: 'POST',
  path: '/v1/double',
  input: z.strictObject({ value: z.int() }),
  output: z.strictObject({ value: z.int() }),
  timeoutMs: 1_000,
};
const double = handle(DOUBLE, ({ value }) => ({ value: 2 * value }));

function nodeWith(...handlers: readonly NodeCallHandler[]) {
  const server = new NodeServer({ handlers: async () => handlers, serveTunnel: () => undefined });
  const dial = async (): Promise<Duplex> => {
    const [near, far] = duplexPair();
    near.once('close', () => far.destroy());
    server.serve(far);
    return near;
  };
  return { clock: new VirtualClock(), dial, server };
}

test('a call reaches its handler over a connection, and within the process', async () => {
  const node = nodeWith(double);
  expect(await callNode(node, 'n1', DOUBLE, { value: 2 })).toEqual({ value: 4 });
  expect(await node.server.call(DOUBLE, { value: 3 })).toEqual({ value: 6 });
  await expect(callNode(nodeWith(), 'n1', DOUBLE, { value: 2 })).rejects.toMatchObject({
    code: 'not_found',
  });
});

test('a caller can limit the size of the response', async () => {
  const call = callNode(nodeWith(double), 'n1', DOUBLE, { value: 2 }, { maxBytes: 5 });
  await expect(call).rejects.toMatchObject({ code: 'too_large' });
});

test('the path and the query carry the input with its types', async () => {
  const inputs: unknown[] = [];
  const node = nodeWith(
    handle(READ_LOGS, (input) => {
      inputs.push(input);
      return new PassThrough().end('line\n');
    }),
  );
  const input = { id: 'web-1', follow: true, tail: 0, sinceMs: 1.7e12, node: 'a/b&c' };
  expect(await text(await callNode(node, 'n1', READ_LOGS, input))).toBe('line\n');
  expect(inputs).toEqual([input]);
});

test('both ends validate, and ignore the fields of a newer version', async () => {
  const newer = { value: 1, added: true };
  const echo = nodeWith(handle(DOUBLE, () => newer));
  expect(await callNode(echo, 'n1', DOUBLE, newer)).toEqual({ value: 1 });
  const wrong = nodeWith(
    handle(DOUBLE, () => ({ value: 0.5 })),
    handle(DELETE_VOLUME, () => ({})),
  );
  await expect(callNode(wrong, 'n1', DOUBLE, { value: 1 })).rejects.toMatchObject({
    code: 'unreachable',
  });
  await expect(callNode(wrong, 'n1', DELETE_VOLUME, { name: '../etc' })).rejects.toMatchObject({
    code: 'invalid_request',
  });
});

test('onRefusal sees the errors of the child, but not those of dialling', async () => {
  const input = { name: 'db/data' };
  const inUse = new CodedError('conflict', 'volume db/data is used by db-1');
  const node = nodeWith(handle(DELETE_VOLUME, () => Promise.reject(inUse)));
  await expect(callNode(node, 'n1', DELETE_VOLUME, input)).rejects.toThrow(inUse.message);
  expect(await callNode(nodeWith(), 'n1', DELETE_VOLUME, input)).toEqual({});
  const unknown = new CodedError('not_found', 'cluster n1');
  const dial = () => Promise.reject(unknown);
  await expect(callNode({ ...node, dial }, 'n1', DELETE_VOLUME, input)).rejects.toBe(unknown);
});

test('gives up on a node that never dials back', async () => {
  const clock = new VirtualClock();
  const dial = () => new Promise<Duplex>(() => undefined);
  const result = callNode({ clock, dial }, 'n1', DOUBLE, { value: 1 });
  clock.advance(DOUBLE.timeoutMs);
  await expect(result).rejects.toThrow('n1 did not respond within 1000 ms');
});

test('gives up on a node that dials back and then does not answer', async () => {
  const clock = new VirtualClock();
  const [near, far] = duplexPair();
  const input = { id: 'web-1', follow: true };
  const logs = callNode({ clock, dial: async () => near }, 'n1', READ_LOGS, input);
  await once(far, 'data');
  clock.advance(30_000);
  await expect(logs).rejects.toMatchObject({ code: 'unreachable' });
  expect(near.destroyed).toBe(true);
});

test('a log may be silent for any time, and its handler ends with the caller', async () => {
  const output = new PassThrough();
  let handlerEnded: Promise<unknown> | undefined;
  const node = nodeWith(
    handle(READ_LOGS, (_input, signal) => {
      handlerEnded = once(signal, 'abort');
      return output;
    }),
  );
  const caller = new AbortController();
  const logs = await callNode(node, 'n1', READ_LOGS, { id: 'web-1' }, { signal: caller.signal });
  node.clock.advance(10 * READ_LOGS.timeoutMs);
  output.write('late');
  expect(String((await logs[Symbol.asyncIterator]().next()).value)).toBe('late');
  caller.abort();
  await expect(handlerEnded).resolves.toBeDefined();
});
