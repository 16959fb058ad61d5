import { describe, expect, it } from 'vitest';
import * as z from 'zod/mini';
import { tolerant } from '../compatibility.ts';
import { validate } from '../validation.ts';
import { serviceSchema, serviceSpecSchema } from './service.ts';

const written = {
  apiVersion: 'tendril/v1',
  kind: 'Service',
  metadata: { name: 'web' },
  spec: {
    runtime: 'process',
    command: ['sleep', '1'],
    resources: { cpu: '250m', memory: '64Mi' },
    stopGrace: '1m30s',
    ports: [{}],
  },
};

describe('service schema', () => {
  it('converts amounts to numbers, and adds defaults', () => {
    const { spec } = serviceSchema.parse(written);
    expect(spec.resources).toEqual({ cpu: 0.25, memory: 64 * 2 ** 20, disk: 0 });
    expect(spec.stopGrace).toBe(90_000);
    expect(spec.replicas).toBe(1);
    expect(spec.placement.labels).toEqual({});
    expect(spec.ports).toEqual([{ name: 'http', protocol: 'tcp' }]);
  });

  it('is idempotent: parsing the parsed form changes nothing', () => {
    const once = serviceSchema.parse(written);
    expect(serviceSchema.parse(JSON.parse(JSON.stringify(once)))).toEqual(once);
  });

  it('refuses NUL characters in manifests, but reads stored specs with them', () => {
    const words = { ...written.spec, command: ['sleep', '1\0'] };
    for (const [spec, field] of [
      [words, 'spec.command[1]'],
      [{ ...written.spec, env: { GREETING: 'hel\0lo' } }, 'spec.env.GREETING'],
      [{ ...written.spec, workingDir: '/srv\0' }, 'spec.workingDir'],
      [{ runtime: 'python', script: 'print(1)\0' }, 'spec.script'],
    ] as const) {
      const outcome = validate(serviceSchema, { ...written, spec });
      expect(outcome).toMatchObject({
        ok: false,
        error: [{ field, message: expect.stringContaining('NUL character') }],
      });
    }
    expect(serviceSpecSchema.parse(words)).toMatchObject({ command: ['sleep', '1\0'] });
  });

  it('names unknown fields, wrong units and unknown runtimes', () => {
    const messagesFor = (spec: object) => {
      const outcome = serviceSpecSchema.safeParse({ ...written.spec, ...spec });
      return outcome.success
        ? []
        : outcome.error.issues.map((issue) => `${issue.path.join('.')}: ${issue.message}`);
    };
    z.config(z.locales.en());
    expect(messagesFor({ imgae: 'x' })).toEqual([': Unrecognized key: "imgae"']);
    expect(messagesFor({ resources: { memory: '64 parsecs' } }).join()).toContain(
      'amount of memory',
    );
    expect(messagesFor({ user: 'root' })).toEqual(['user: must not be root; choose another user']);
    expect(messagesFor({ user: 'pi', isolation: 'none' }).join()).toContain('remove either user');
    expect(messagesFor({ user: 'pi' })).toEqual([]);
    expect(messagesFor({ runtime: 'vax' }).join()).toContain(
      'runtime must be one of process, python, javascript, container, vm, wasm',
    );
  });

  it.each([
    [[{}, { hostPort: 80 }], 'two ports have the same name'],
    [
      [
        { name: 'a', hostPort: 80 },
        { name: 'b', hostPort: 80 },
      ],
      'two ports have the same hostPort and protocol',
    ],
  ])(
    'refuses ports with equal names or host ports in manifests, but reads stored ones: %j',
    (ports, message) => {
      const spec = { ...written.spec, ports };
      expect(serviceSpecSchema.safeParse(spec).error?.issues).toMatchObject([
        { message: expect.stringContaining(message) },
      ]);
      expect(tolerant(serviceSpecSchema).parse(spec).ports).toHaveLength(2);
    },
  );

  it('accepts the same hostPort for both protocols', () => {
    const ports = [
      { name: 'dns', hostPort: 53 },
      { name: 'dns-udp', hostPort: 53, protocol: 'udp' },
    ];
    expect(serviceSpecSchema.parse({ ...written.spec, ports }).ports).toHaveLength(2);
  });
});
