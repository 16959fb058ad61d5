import { expect, test } from 'vitest';
import { BUILT_IN_POOLS, chooseMissingSubnets, withGateway } from './address-plans.ts';

test.each([
  [['172.17.0.0/16'], '172.18.0.0/16'],
  [['172.17.0.1/16', '172.18.5.0/24', '172.19.0.53', 'ac14::/16'], '172.20.0.0/16'],
  [['172.16.0.0/12', '192.168.1.0/24'], '192.168.16.0/20'],
  [['172.16.0.0/12', '192.168.0.0/16'], undefined],
])('the first subnet that avoids %j is %s', (taken, subnet) => {
  expect(chooseMissingSubnets({ name: 'a' }, BUILT_IN_POOLS, taken)?.[0]?.subnet).toBe(subnet);
});

test('each address family without a subnet gets one from its own pools', () => {
  const pools = [{ Base: 'fd00::/8', Size: 64 }, ...BUILT_IN_POOLS];
  const choose = (subnet: string, from = pools) =>
    chooseMissingSubnets({ name: 'a', enableIpv6: true, subnets: [{ subnet }] }, from, [
      'fd00::/9',
    ]);
  expect(choose('10.1.0.0/24')).toEqual([{ subnet: 'fd80::/64' }]);
  expect(choose('fd00:1::/64')).toEqual([{ subnet: '172.17.0.0/16' }]);
  expect(choose('10.1.0.0/24', [...BUILT_IN_POOLS])).toBeNull();
});

test.each([
  [{ subnet: '10.1.0.9/24' }, '10.1.0.1'],
  [{ subnet: '10.1.0.0/24', range: '10.1.0.0/25' }, '10.1.0.1'],
  [{ subnet: '10.1.0.0/24', range: '10.1.0.128/25' }, '10.1.0.128'],
  [{ subnet: '10.1.0.0/24', gateway: '10.1.0.254' }, '10.1.0.254'],
  [{ subnet: 'fd00:1::/64' }, 'fd00:1::1'],
])('the gateway of %j is %s', (entry, gateway) => {
  expect(withGateway(entry)).toEqual({ ...entry, gateway });
});
