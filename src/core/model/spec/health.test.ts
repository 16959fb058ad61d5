import { expect, test } from 'vitest';
import { validate } from '../validation.ts';
import { serviceSchema, serviceSpecSchema } from './service.ts';
import { readSpec, writeSpec } from './stored-spec.ts';

const least = { runtime: 'process', command: ['serve'] } as const;
const ports = [{ name: 'dns', protocol: 'udp' }, { name: 'http' }, { name: 'admin' }] as const;

test('a check has defaults, which are not stored', () => {
  const health = { startup: { tcp: {} }, readiness: { http: {} }, liveness: { command: ['ok'] } };
  const spec = serviceSpecSchema.parse({ ...least, ports, health });
  expect(spec.health).toEqual({
    startup: { tcp: {}, interval: 1_000, timeout: 1_000, threshold: 60 },
    readiness: { http: { path: '/' }, interval: 10_000, timeout: 1_000, threshold: 3 },
    liveness: { command: ['ok'], interval: 10_000, timeout: 1_000, threshold: 3 },
  });
  expect(writeSpec(spec)).toMatchObject({ health });
  expect(readSpec(JSON.parse(JSON.stringify(writeSpec(spec))))).toEqual(spec);
  expect(writeSpec(serviceSpecSchema.parse(least))).toEqual(least);
});

test.each([
  [{}, [], 'spec.health.liveness', 'exactly one of http, tcp and command'],
  [{ http: {}, tcp: {} }, ports, 'spec.health.liveness', 'exactly one of http, tcp and command'],
  [{ http: {} }, [], 'spec.health.liveness.http', 'add one to spec.ports'],
  [{ tcp: {} }, [{ protocol: 'udp' }], 'spec.health.liveness.tcp', 'add one to spec.ports'],
  [{ tcp: { port: 'web' } }, ports, 'spec.health.liveness.tcp.port', 'no TCP port named "web"'],
  [{ http: { port: 'dns' } }, ports, 'spec.health.liveness.http.port', 'no TCP port named'],
  [{ http: { path: 'health' } }, ports, 'spec.health.liveness.http.path', 'a path such as /health'],
  [{ http: { path: '/a b' } }, ports, 'spec.health.liveness.http.path', 'a path such as /health'],
  [{ command: [] }, [], 'spec.health.liveness.command', 'specify the program'],
  [{ tcp: {}, interval: '10ms' }, ports, 'spec.health.liveness.interval', 'from 100ms to 1h'],
  [{ tcp: {}, timeout: '2h' }, ports, 'spec.health.liveness.timeout', 'from 100ms to 1h'],
  [{ tcp: {}, threshold: 0 }, ports, 'spec.health.liveness.threshold', 'at least 1'],
  [{ command: ['a\0'] }, [], 'spec.health.liveness.command[0]', 'NUL character'],
])('a manifest with the check %j is refused', (liveness, own, field, message) => {
  const outcome = validate(serviceSchema, {
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name: 'web' },
    spec: { ...least, ports: own, health: { liveness } },
  });
  expect(outcome).toMatchObject({
    ok: false,
    error: [{ field, message: expect.stringContaining(message) }],
  });
});
