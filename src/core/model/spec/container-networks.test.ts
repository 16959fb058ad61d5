import { expect, test } from 'vitest';
import { formatPath, validate } from '../validation.ts';
import { competesForAddresses } from './container-networks.ts';
import { API_VERSION, serviceSchema } from './service.ts';
import { readSpec } from './stored-spec.ts';

const CONTAINER = { runtime: 'container', image: 'db' };
const subnets = [{ subnet: '172.28.0.0/24' }];
const on = (fields: object) => ({ networks: [{ name: 'back', ...fields }] });

function refusedFields(fields: object): string[] {
  const head = { apiVersion: API_VERSION, kind: 'Service', metadata: { name: 'db' } };
  const parsed = validate(serviceSchema, { ...head, spec: { ...CONTAINER, ...fields } });
  return parsed.ok ? [] : parsed.error.map(({ path }) => formatPath(path.slice(1)));
}

test.each([
  on({ subnets, ipv4Address: '172.28.0.5', aliases: ['my_db'] }),
  on({ external: true, ipv4Address: '192.168.1.9' }),
  on({ enableIpv6: true, subnets: [{ subnet: 'fd00:28::/64' }], ipv6Address: 'fd00:28::5' }),
  { networkOf: 'vpn', ...on({ external: true }) },
  { networks: [{ name: 'a', internal: true }, { name: 'b' }], uses: [{ service: 'mail' }] },
])('accepts %j', (fields) => {
  expect(refusedFields(fields)).toEqual([]);
});

test.each([
  ['networks[0].ipv4Address', on({ ipv4Address: '172.28.0.5' })],
  ['networks[0].ipv4Address', on({ subnets, ipv4Address: '172.28.1.5' })],
  ['networks[0].subnets[0].subnet', on({ subnets: [{ subnet: '172.28.0.0/33' }] })],
  ['networks[0].subnets[0].subnet', on({ subnets: [{ subnet: '0.0.0.0/0' }] })],
  ['networks[0].subnets[0].subnet', on({ subnets: [{ subnet: '198.19.3.0/24' }] })],
  ['networks[0].subnets[0].subnet', on({ subnets: [{ subnet: 'fd00::/64' }] })],
  ['networks[0].subnets[1].subnet', on({ subnets: [...subnets, { subnet: '172.28.0.0/16' }] })],
  ['networks[0].subnets[0].range', on({ subnets: [{ ...subnets[0], range: '172.28.0.0/23' }] })],
  ['networks[0].name', on({ name: 'host', external: true })],
  ['networks[0].name', on({ name: 'tendril-0123456789-back-0', external: true })],
  ['networks[0].internal', on({ external: true, internal: true })],
  ['networks', { networks: [{ name: 'a' }, { name: 'a' }] }],
  ['networks', { hostNetwork: true, ...on({}) }],
  ['networkOf', { noNetwork: true, networkOf: 'vpn' }],
  ['ports', { networkOf: 'vpn', ports: [{ containerPort: 80 }] }],
  ['uses', { noNetwork: true, uses: [{ service: 'mail' }] }],
  ['uses', { ...on({ internal: true }), uses: [{ service: 'mail' }] }],
])('refuses %s in %j', (field, fields) => {
  expect(refusedFields(fields)).toEqual([field]);
});

test('a node refuses a reserved network in an assignment, too', () => {
  expect(() => readSpec({ ...CONTAINER, ...on({ name: 'host', external: true }) })).toThrow();
});

test('containers compete for a fixed address, and for the subnet of different networks', () => {
  const fixed = on({ subnets, ipv4Address: '172.28.0.5' });
  expect(competesForAddresses(fixed, fixed)).toBe(true);
  expect(competesForAddresses(fixed, on({ subnets, driver: 'bridge' }))).toBe(false);
  expect(competesForAddresses(on({ subnets }), on({ subnets, internal: true }))).toBe(true);
  expect(competesForAddresses(on({}), on({ internal: true }))).toBe(false);
});
