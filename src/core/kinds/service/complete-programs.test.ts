import { expect, test } from 'vitest';
import { principalOfRole } from '../../access/principal.ts';
import { type ServiceSpec, serviceSchema } from '../../model/spec/service.ts';
import { changeOf } from '../../model/spec/spec-change.ts';
import { readSpec, writeSpec } from '../../model/spec/stored-spec.ts';
import { completePrograms } from './complete-programs.ts';

const ADMIN = principalOfRole('ada', 'admin');
const DEVELOPER = { name: 'eve', grants: [] };
const CONTAINER = { runtime: 'container', image: 'db' };
const PROCESS = { runtime: 'process', command: ['db'] };
const SQL = { name: 'sql', containerPort: 5432 };

function apply(spec: object, sender = ADMIN): ServiceSpec {
  const header = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name: 'db' } };
  return completePrograms(serviceSchema.parse({ ...header, spec }), sender).spec as ServiceSpec;
}

test.each([
  [{ ...CONTAINER, ports: [SQL] }, ['sql']],
  [{ ...CONTAINER, ports: [{ ...SQL, hostPort: 5432 }] }, []],
  [{ ...CONTAINER, ports: [{ ...SQL, reach: 'network' }] }, []],
  [{ ...CONTAINER, ports: [{ ...SQL, reach: 'services' }] }, []],
  [{ ...CONTAINER, ports: [{ name: 'http' }, SQL], publish: [{ port: 8080 }] }, ['sql']],
  [
    {
      ...CONTAINER,
      ports: [{ hostPort: 8080 }, { ...SQL, protocol: 'udp' }],
      selfOrganising: { max: 2 },
    },
    [],
  ],
  [{ ...CONTAINER, ports: [{ name: 'sql' }], hostNetwork: true }, []],
  [{ ...PROCESS, ports: [{ name: 'sql' }] }, []],
  [{ variants: [CONTAINER, PROCESS], ports: [SQL] }, ['sql']],
])('%j binds %j to loopback', (written, closed) => {
  const spec = apply(written);
  expect(spec.ports.flatMap(({ hostAddress, name }) => (hostAddress ? name : []))).toEqual(closed);
  expect(apply(writeSpec(spec) as object)).toEqual(spec);
});

test('a stored port stays open, and reach: network keeps it so without a restart', () => {
  const stored = readSpec({ ...CONTAINER, ports: [SQL] });
  expect(stored.ports[0]?.hostAddress).toBeUndefined();
  expect(changeOf(stored, apply({ ...CONTAINER, ports: [SQL] }))).toBe('instances');
  const open = apply({ ...CONTAINER, ports: [{ ...SQL, reach: 'network' }] }, DEVELOPER);
  expect(changeOf(stored, open)).toBe('settings');
});

test('guards/sender-decides', () => {
  expect(apply(CONTAINER, DEVELOPER).confined).toBe(true);
  expect(apply({ variants: [PROCESS, CONTAINER] }, DEVELOPER).confined).toBe(true);
  expect(apply(PROCESS, DEVELOPER).confined).toBeUndefined();
  expect(apply({ ...CONTAINER, confined: true }).confined).toBeUndefined();
});
