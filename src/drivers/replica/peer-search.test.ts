import { expect, test } from 'vitest';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { PeerSearch } from './peer-search.ts';

const PEERS = [
  { id: 'b', url: 'old-b' },
  { id: 'c', url: 'old-c' },
];

/** `answering` says which replica proves its identity at each URL. */
function start(answering: Record<string, string>, givenUrl?: string) {
  const clock = new VirtualClock(0);
  const world = {
    connected: new Set<string>(),
    onLan: [] as { id: string; url: string }[],
    located: {} as Record<string, string | null>,
    searches: 0,
    handshakes: 0,
  };
  const search = new PeerSearch(
    {
      clock,
      peers: () => PEERS,
      isConnected: (id) => world.connected.has(id),
      searchLans: async () => (++world.searches > 0 ? world.onLan : []),
      identify: async (url) => (++world.handshakes > 0 && answering[url]) || null,
      onLocated: ({ id }, url) => {
        world.located[id] = url;
      },
      onFailure: (error) => expect.fail(String(error)),
    },
    givenUrl,
  );
  search.check();
  const pass = async (searches: number) => {
    for (let count = 0; count < searches; count++) {
      clock.advance(10_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { pass, world };
}

test('replicas that have swapped their addresses are told apart', async () => {
  const { pass, world } = start({ 'old-b': 'c', 'old-c': 'b' });
  world.onLan.push({ id: 'b', url: 'old-c' }, { id: 'c', url: 'old-b' });
  await pass(1);
  expect(world.located).toEqual({ b: 'old-c', c: 'old-b' });
});

test('the address in the log stays if it works, or if the found one does not', async () => {
  const { pass, world } = start({ 'old-b': 'b', 'lan-b': 'b' });
  world.onLan.push({ id: 'b', url: 'lan-b' }, { id: 'c', url: 'firewalled-c' });
  await pass(1);
  expect(world.located).toEqual({ b: null, c: null });
});

test('a replica that has dialled in is searched for once', async () => {
  const { pass, world } = start({ 'lan-b': 'b' });
  world.onLan.push({ id: 'b', url: 'lan-b' });
  world.connected.add('b').add('c');
  await pass(10);
  expect(world).toMatchObject({ searches: 1, located: { b: 'lan-b' } });
});

test('the given address is not dialled again while another replica is down', async () => {
  const { pass, world } = start({ given: 'b' }, 'given');
  await pass(1);
  expect(world.located).toEqual({ b: 'given', c: null });
  world.connected.add('b');
  await pass(1);
  const { handshakes } = world;
  await pass(10);
  expect(world).toMatchObject({ handshakes, searches: 12 });
});
