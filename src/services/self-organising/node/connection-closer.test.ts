import { expect, test } from 'vitest';
import type { ConnectionActivity } from '../../../core/model/spec/self-organising.ts';
import { VirtualClock } from '../../../sim/memory/clock.ts';
import { ConnectionCloser } from './connection-closer.ts';
import { MovedUsers } from './moved-users.ts';

const [MOVED, OTHER] = ['10.1.0.7', '10.2.0.7'];
const ANSWERED: ConnectionActivity = {
  sentAgoMs: 200,
  receivedAgoMs: 204,
  acknowledgedAgoMs: 100,
  roundTripMs: 100,
  hasReceived: true,
  hasQueuedData: false,
};

interface Options {
  readonly isProxied?: true;
  /** The measurement after which the user is moved, and the one that sees its first connection. */
  readonly movedAt?: number;
  readonly openedAt?: number;
}

/** An instance with two users, who reconnect at once. One of them is moved. */
async function run(seconds: number, activity: Partial<ConnectionActivity>, options: Options = {}) {
  const { isProxied, movedAt = 0, openedAt } = options;
  const clock = new VirtualClock(0);
  const movedUsers = new MovedUsers();
  const moves = [{ network: '10.1.0.0/24', address: '10.9.0.1', port: 80 }];
  const closed: { address: string; atMs: number }[] = [];
  const connectionOf = (address: string) => ({
    id: closed.length,
    address,
    closeIf: (isSafe: (activity: ConnectionActivity) => boolean) =>
      isSafe({ ...ANSWERED, ...activity }) && closed.push({ address, atMs: clock.nowMs() }) > 0,
  });
  const list = (isWanted: (address: string) => boolean) =>
    isProxied ? [] : [MOVED, OTHER].filter(isWanted).map(connectionOf);
  const loadUserSockets = async () => ({ findConnections: () => ({ list, close() {} }) });
  const closer = new ConnectionCloser({ clock, loadUserSockets, movedUsers });
  let problem: string | undefined;
  for (let second = 0; second < seconds; second += 1) {
    const opened = { address: MOVED, latencyMs: 100, isNew: true } as const;
    const users = { connected: [MOVED, OTHER], roundTrips: second === openedAt ? [opened] : [] };
    problem = await closer.update('web-1', { pid: 1, ports: [80] }, users);
    if (second === movedAt) movedUsers.set('web-1', { instance: null, moves });
    clock.advance(1_000);
  }
  return { closed, problem };
}

test.each([
  ['just after a response', 1, {}],
  ['that has long been idle', 1, { sentAgoMs: 6_000, receivedAgoMs: 6_010 }],
  ['after a response within one tick', 1, { receivedAgoMs: 200 }],
  ['whose request waits for its response', 0, { receivedAgoMs: 160 }],
  ['whose last sender is unclear', 0, { receivedAgoMs: 200, acknowledgedAgoMs: 200 }],
  ['whose response may go on', 0, { sentAgoMs: 100 }],
  ['whose next request may be on its way', 0, { sentAgoMs: 450, receivedAgoMs: 454 }],
  ['with data in a queue', 0, { hasQueuedData: true }],
  ['without any request', 0, { hasReceived: false }],
])('a connection %s is closed %i times', async (_, count, activity) => {
  expect((await run(2, activity)).closed).toHaveLength(count);
});

test.each([
  ['long before the move', 0, [10, 15, 21]],
  ['3 s before the move', 7, [10, 12, 15, 21]],
])('a user who connected %s is cut off again when DNS has expired', async (_, openedAt, times) => {
  const { closed } = await run(22, {}, { movedAt: 10, openedAt });
  expect(closed.map(({ atMs }) => Math.floor(atMs / 1_000))).toEqual(times);
});

test('a moved user who always comes back is cut off every 6 s, for 5 minutes', async () => {
  const { closed } = await run(900, {});
  expect(new Set(closed.map(({ address }) => address))).toEqual(new Set([MOVED]));
  expect(closed).toHaveLength(51);
  expect(closed.at(-1)?.atMs).toBeLessThan(300_000);
});

test('moved users whose sockets the instance does not have are reported', async () => {
  expect((await run(10, {}, { isProxied: true })).problem).toMatch(
    /docker-proxy or a published port/,
  );
});
