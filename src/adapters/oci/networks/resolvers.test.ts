import { expect, it } from 'vitest';
import { planBridge } from './bridge-plans.ts';
import type { AttachedMember } from './network-records.ts';
import { chooseResolver } from './resolvers.ts';

const bridge = planBridge({ device: 'tdn0123456789ab', scope: 'shop' }, { name: 'app' }, []);
const MEMBER: AttachedMember = {
  id: 'a-1',
  service: 'a',
  hostname: 'a',
  links: [{ bridge, veth: 'veth1', address: '172.27.0.2', names: [] }],
  ports: [],
  dns: { servers: ['192.0.2.1'], search: [], options: [] },
};

it('oci/no-shared-by-collision: only equal settings share a name server', () => {
  const preferred = chooseResolver(MEMBER, [], () => false);
  const victim = { ...MEMBER, dns: { ...MEMBER.dns, servers: [] }, resolver: preferred };
  const resolver = chooseResolver(MEMBER, [victim], (address) => address === preferred);
  expect(resolver).not.toBe(preferred);
  expect(chooseResolver(MEMBER, [{ ...MEMBER, resolver }], () => false)).toBe(resolver);
});
