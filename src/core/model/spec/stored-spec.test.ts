import { describe, expect, test } from 'vitest';
import { encodeMessage } from '../messages/messages.ts';
import { serviceSpecSchema } from './service.ts';
import { readSpec, writeSpec } from './stored-spec.ts';

const least = { runtime: 'process', command: ['serve'] } as const;

describe('a stored spec', () => {
  test('distinguishes a limit of 64 MiB from no limit', () => {
    const limited = serviceSpecSchema.parse({
      ...least,
      resources: { memory: '64Mi' },
      update: { order: 'start-first' },
    });
    expect(readSpec(JSON.parse(JSON.stringify(writeSpec(limited))))).toEqual(limited);
    expect(limited.resources.memory).toBe(64 * 2 ** 20);
  });

  test('of a newer version is read without unknown fields', () => {
    expect(readSpec({ ...least, probes: { readiness: {} } })).toEqual(
      serviceSpecSchema.parse(least),
    );
  });
});

test('messages to a child omit defaults', () => {
  const text = encodeMessage({
    type: 'desired',
    session: 's',
    epoch: 'e',
    from: 0,
    to: 1,
    more: false,
    set: [{ id: 'web-1', service: 'web', spec: serviceSpecSchema.parse(least) }],
    unset: [],
    heartbeatMs: 1000,
  });
  expect(JSON.parse(text).set[0].spec).toEqual(least);
});
