import { expect, it } from 'vitest';
import { planBridge } from './bridge-plans.ts';
import type { AttachedMember } from './network-records.ts';
import { chooseResolver, requireRoomForNames } from './resolvers.ts';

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

it.each([
  ['names', 12, Array(32).fill('a'.repeat(250))],
  ['name servers', 256, []],
])('one namespace has a limited number of %s', (_, count, names) => {
  const links = MEMBER.links.map((link) => ({ ...link, names }));
  const memberOf = (id: string, resolver = id) => ({ ...MEMBER, id, links, resolver });
  const others = Array.from({ length: count }, (_, at) => memberOf(`evil_a-${at}`));
  expect(() => requireRoomForNames(memberOf('evil_b-1'), others)).toThrow('too many DNS names');
  expect(() => requireRoomForNames(memberOf('bank_b-1'), others)).not.toThrow();
  const sharing = others.map(({ id }) => memberOf(id, 'shared'));
  expect(() => requireRoomForNames(memberOf('evil_b-1'), sharing)).not.toThrow();
});
