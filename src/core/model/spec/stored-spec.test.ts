import { describe, expect, test } from 'vitest';
import { encodeMessage } from '../messages/messages.ts';
import { serviceSpecSchema } from './service.ts';
import { readSpec, SPEC_FORMAT, writeSpec } from './stored-spec.ts';

const least = { runtime: 'process', command: ['serve'] } as const;

/** The form in which version 0.1.0 stored every spec, with all defaults. */
const stored = {
  ...least,
  replicas: 2,
  env: {},
  ports: [{ name: 'http', protocol: 'tcp' }],
  resources: { cpu: 0.1, memory: 64 * 2 ** 20, disk: 0 },
  placement: { architecture: [], labels: {} },
  disconnect: { replace: true },
  update: { order: 'start-first', maxParallel: 1, provenAfter: 2000 },
  restart: { backoff: 1000, maxBackoff: 60000, resetAfter: 30000 },
  stopGrace: 10000,
};

describe('a stored spec', () => {
  test('of version 0.1.0 equals the same manifest today', () => {
    expect(readSpec(stored)).toEqual(
      serviceSpecSchema.parse({ ...least, replicas: 2, ports: [{}] }),
    );
  });

  test('distinguishes a limit of 64 MiB from no limit', () => {
    const limited = serviceSpecSchema.parse({
      ...least,
      resources: { memory: '64Mi' },
      update: { order: 'start-first' },
    });
    expect(readSpec(JSON.parse(JSON.stringify(writeSpec(limited))), SPEC_FORMAT)).toEqual(limited);
    expect(limited.resources.memory).toBe(64 * 2 ** 20);
  });

  test('of a newer version is read without unknown fields', () => {
    expect(readSpec({ ...least, probes: { readiness: {} } }, SPEC_FORMAT)).toEqual(
      serviceSpecSchema.parse(least),
    );
  });
});

test('messages to a child omit defaults, because an older child refuses unknown fields', () => {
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
