import { expect, test } from 'vitest';
import { RemoteUsers, withRemoteUsers } from './remote-users.ts';

const connection = (address: string, latencyMs: number | null) => ({
  address,
  roundTripMs: () => latencyMs,
});

test('an open connection is in each reading, and a closed one in one', () => {
  const users = new RemoteUsers();
  const [long, short] = [connection('10.0.1.1', 30), connection('10.0.2.1', 50)];
  for (const one of [long, short, connection('10.0.1.1', null)]) users.opened('db-1', one);
  users.closed('db-1', short);
  const ofLong = { address: '10.0.1.1', latencyMs: 30 };
  expect(users.read().get('db-1')).toEqual({
    connected: ['10.0.1.1'],
    roundTrips: [
      { ...ofLong, isNew: true },
      { address: '10.0.2.1', latencyMs: 50, isNew: true },
    ],
  });
  expect(users.read().get('db-1')?.roundTrips).toEqual([ofLong]);
});

test('an instance without connections is forgotten', () => {
  const users = new RemoteUsers();
  const one = connection('10.0.1.1', 30);
  users.opened('db-1', one);
  users.closed('db-1', one);
  expect([users.read().size, users.read().size]).toEqual([1, 0]);
});

test('remote users replace the connections that their node has made for them', () => {
  const from = (latencyMs: number, ...connected: string[]) => ({
    connected,
    roundTrips: connected.map((address) => ({ address, latencyMs })),
  });
  const measured = from(1, '127.0.0.1', '10.0.3.1');
  expect(withRemoteUsers(measured, undefined)).toBe(measured);
  expect(withRemoteUsers(measured, from(1, '10.0.1.1'))).toEqual(from(1, '10.0.3.1', '10.0.1.1'));
});
