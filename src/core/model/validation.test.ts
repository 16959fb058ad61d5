import { describe, expect, test, vi } from 'vitest';
import * as z from 'zod/mini';
import { limits } from '../base/limits/limits.ts';
import { serviceSchema } from './spec/service.ts';
import { formatPath, validate } from './validation.ts';

function service(spec: Record<string, unknown>, extra: Record<string, unknown> = {}): unknown {
  return {
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { runtime: 'process', command: ['serve'], ...spec },
    ...extra,
  };
}

/** All errors in `value`, as `field: message`. */
function wrong(schema: z.core.$ZodType, value: unknown): string[] {
  const result = validate(schema, value);
  return result.ok ? [] : result.error.map(({ field, message }) => `${field}: ${message}`);
}

describe('validate', () => {
  test('converts per-cluster to per-site', () => {
    const result = validate(serviceSchema, service({ replicas: 'per-cluster' }));
    expect(result.ok && result.value.spec.replicas).toBe('per-site');
  });

  test('returns the parsed form of valid input', () => {
    const result = validate(serviceSchema, service({ resources: { memory: '64Mi', cpu: '250m' } }));
    expect(result.ok && result.value.spec.resources).toEqual({
      cpu: 0.25,
      memory: 64 * 2 ** 20,
      disk: 0,
    });
  });

  test.each([
    [
      'a wrong unit',
      { resources: { memory: '64Q' } },
      'spec.resources.memory: "64Q" is not an amount of memory such as 64Mi or 1G',
    ],
    [
      'a wrong type of amount',
      { resources: { cpu: true } },
      'spec.resources.cpu: expected an amount of CPU such as 0.5 or 250m',
    ],
    [
      'a number out of bounds',
      { resources: { cpu: -1 } },
      'spec.resources.cpu: expected at least 0',
    ],
    [
      'an unknown field, nearly right',
      { replica: 3 },
      'spec.replica: unknown field; did you mean replicas?',
    ],
    [
      'an unknown field',
      { resources: { gpu: 1 } },
      'spec.resources.gpu: unknown field; valid fields: cpu, memory, disk, devices, limits',
    ],
    [
      'an unknown runtime',
      { runtime: 'docker' },
      'spec.runtime: runtime must be one of process, python, javascript, container, vm, wasm',
    ],
    [
      'no runtime',
      { runtime: undefined },
      'spec.runtime: runtime must be one of process, python, javascript, container, vm, wasm',
    ],
    ['a fraction', { replicas: 1.5 }, 'spec.replicas: expected a whole number, got 1.5'],
    ['an empty command', { command: [] }, 'spec.command: specify the program to run'],
    ['a list for text', { command: [['sh']] }, 'spec.command[0]: expected text, got a list'],
    [
      'a number for text',
      { env: { PORT: 80 } },
      'spec.env.PORT: expected text, got 80: write "80"',
    ],
    [
      'a list for names and values',
      { env: ['PORT=80'] },
      'spec.env: expected an object, got a list: write NAME: value',
    ],
    [
      'a wrong choice',
      { update: { order: 'x' } },
      'spec.update.order: expected one of start-first, stop-first',
    ],
    [
      'a wrong key',
      { env: { '1a': 'x' } },
      'spec.env["1a"]: an environment variable name may contain only letters, digits and "_", except in a container',
    ],
    [
      'a missing field',
      { placement: { near: { latitude: 48 } } },
      'spec.placement.near.longitude: is missing; expected a number',
    ],
    [
      'a field inside a list',
      { ports: [{ name: 'a' }, { containerPort: 0 }] },
      'spec.ports[1].containerPort: expected at least 1',
    ],
  ])('%s', (_, spec, expected) => {
    expect(wrong(serviceSchema, service(spec))).toEqual([expected]);
  });

  test('reports all errors at once', () => {
    expect(wrong(serviceSchema, service({ replicas: '3' }, { kind: 'Job', more: 1 }))).toEqual([
      'kind: expected Service',
      'spec.replicas: expected a whole number up to 1000, per-node or per-site',
      'more: unknown field; valid fields: apiVersion, kind, metadata, spec',
    ]);
  });

  test('reports an error of the whole value with an empty field', () => {
    expect(wrong(serviceSchema, 'web')).toEqual([': expected an object, got text']);
    expect(wrong(serviceSchema, undefined)).toEqual([': is missing; expected an object']);
  });

  test('reports the errors of the most similar form', () => {
    const either = z.union([
      z.strictObject({ a: z.int(), b: z.int() }),
      z.strictObject({ c: z.string() }),
    ]);
    expect(wrong(either, { a: 1, b: 'x' })).toEqual(['b: expected a whole number, got text']);
  });

  test('limits the number of errors', () => {
    const many = Array.from({ length: limits.errorDetails * 3 }, () => 'x');
    expect(wrong(z.array(z.int()), many)).toHaveLength(limits.errorDetails);
  });

  test('looks for similar names only for reported fields', () => {
    const compare = vi.spyOn(String.prototype, 'toLowerCase');
    try {
      const unknown = Object.fromEntries(
        Array.from({ length: 100_000 }, (_, index) => [`f${index}`, 1]),
      );
      expect(wrong(serviceSchema, unknown)).toHaveLength(limits.errorDetails);
      expect(compare.mock.calls.length).toBeLessThan(limits.errorDetails * 10);
    } finally {
      compare.mockRestore();
    }
  });

  test('handles more errors than the schema library can', () => {
    const schema = z.object({ all: z.array(z.object({ value: z.int() })) });
    const [first] = wrong(schema, { all: Array.from({ length: 150_000 }, () => ({})) });
    expect(first).toBe('all[0].value: is missing; expected a whole number');
  });

  test('shortens long names', () => {
    expect(validate(serviceSchema, service({}, { ['x'.repeat(100_000)]: 1 }))).toMatchObject({
      error: [{ field: expect.stringMatching(/^x{400}\.\.\.$/) }],
    });
  });

  test('quotes keys with dots in paths', () => {
    expect(formatPath(['metadata', 'labels', 'example.org/zone', 0, 'x'])).toBe(
      'metadata.labels["example.org/zone"][0].x',
    );
  });
});
