import { once } from 'node:events';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { FastifyRequest } from 'fastify';
import { expect, test } from 'vitest';
import { limits } from '../core/base/limits/limits.ts';
import { VirtualClock } from '../sim/memory/clock.ts';
import { limitBody } from './request-body.ts';

const request = { headers: {} } as FastifyRequest;

test('complete, incomplete and abandoned bodies leave no timer', async () => {
  const clock = new VirtualClock();
  const arrived = limitBody(request, Readable.from([Buffer.from('{}')]), limits, clock, () => null);
  expect(await text(arrived)).toBe('{}');
  expect(clock.nextAtMs()).toBe(null);

  const leaving = new Readable({ read: () => undefined });
  const limited = limitBody(request, leaving, limits, clock, () => null);
  expect(clock.nextAtMs()).toBe(limits.requestTimeoutMs);
  const failed = once(limited, 'error');
  leaving.destroy();
  expect(await failed).toEqual([expect.objectContaining({ code: 'invalid_request' })]);
  expect(clock.nextAtMs()).toBe(null);

  // The request waited for an election, and its connection was closed.
  expect(() => limitBody(request, leaving, limits, clock, () => null)).toThrow(
    expect.objectContaining({ code: 'invalid_request' }),
  );
  expect(clock.nextAtMs()).toBe(null);
});
