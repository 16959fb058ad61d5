import { describe, expect, test } from 'vitest';
import type { Destination, ServiceDirectory } from '../../../core/model/spec/self-organising.ts';
import type { Position } from '../../../core/model/spec/service.ts';
import { chooseDestination } from './choose-destination.ts';

const MUNICH = { latitude: 48.14, longitude: 11.58 };
const GARCHING = { latitude: 48.25, longitude: 11.65 };
const BERLIN = { latitude: 52.52, longitude: 13.4 };
const POTSDAM = { latitude: 52.4, longitude: 13.06 };

const destination = (instance: string, address: string, position?: Position): Destination => ({
  instance,
  address,
  port: 80,
  ...(position && { position }),
});

const directory = (
  destinations: readonly Destination[],
  changes: Partial<ServiceDirectory> = {},
): ServiceDirectory => ({
  service: 'web',
  destinations: [...destinations],
  moves: [],
  measured: [],
  startsOnDemand: false,
  ...changes,
});

const IN_MUNICH = destination('web-1', '198.51.100.1', MUNICH);
const IN_BERLIN = destination('web-2', '198.51.100.2', BERLIN);
const BEHIND_NAT = destination('web-3', '10.0.0.3', MUNICH);
const ANYWHERE = destination('web-4', '198.51.100.4');
const BOTH = directory([IN_MUNICH, IN_BERLIN]);
const NETWORK = '203.0.113.0/24';
const MOVED = { moves: [{ network: NETWORK, destination: 1 }] };
const measured = (...latencies: readonly number[]) => ({
  measured: latencies.map((latencyMs, at) => ({ network: NETWORK, destination: at, latencyMs })),
});

describe('a user gets', () => {
  test.each<[string, ServiceDirectory, Position | null, string, string]>([
    ['the nearest', BOTH, GARCHING, 'web-1', 'nearest, 13 km'],
    ['the nearest', BOTH, POTSDAM, 'web-2', 'nearest, 27 km'],
    ['the fastest', { ...BOTH, ...measured(30, 4) }, GARCHING, 'web-2', 'fastest, 4 ms'],
    [
      'where its network was moved',
      { ...BOTH, ...measured(3, 40), ...MOVED },
      GARCHING,
      'web-2',
      'users of this network were moved',
    ],
    [
      'a public address, even if it is farther',
      directory([BEHIND_NAT, IN_BERLIN]),
      GARCHING,
      'web-2',
      'nearest, 491 km',
    ],
    [
      'no private address to which its network was moved',
      directory([IN_MUNICH, BEHIND_NAT], MOVED),
      GARCHING,
      'web-1',
      'nearest, 13 km',
    ],
    [
      'a private address if there is no other',
      directory([BEHIND_NAT]),
      GARCHING,
      'web-3',
      'nearest, 13 km',
    ],
    [
      'an instance with a position before one without',
      directory([ANYWHERE, IN_BERLIN]),
      GARCHING,
      'web-2',
      'nearest, 491 km',
    ],
    [
      'any, if no instance has a position',
      directory([ANYWHERE]),
      GARCHING,
      'web-4',
      'any, the position of the instances is not known',
    ],
    [
      'any, if its own position is not known',
      directory([IN_MUNICH]),
      null,
      'web-1',
      'any, the position of this user is not known',
    ],
  ])('%s', (_, known, position, instance, why) => {
    const chosen = chooseDestination(known, { address: '203.0.113.7', position });
    expect([chosen?.destination.instance, chosen?.why]).toEqual([instance, why]);
  });
});

test('a user in a private network gets a private address', () => {
  const known = directory([BEHIND_NAT, IN_BERLIN]);
  const user = { address: '192.168.1.7', position: GARCHING };
  expect(chooseDestination(known, user)?.destination).toBe(BEHIND_NAT);
});

test('without a suitable destination there is no answer', () => {
  const user = { address: '203.0.113.7', position: GARCHING };
  expect(chooseDestination(directory([]), user)).toBeNull();
  expect(chooseDestination(BOTH, user, () => false)).toBeNull();
  expect(chooseDestination(BOTH, user, (one) => one === IN_BERLIN)?.destination).toBe(IN_BERLIN);
});

describe('among equal instances', () => {
  const destinations = Array.from({ length: 10 }, (_, at) =>
    destination(`web-${at}`, `198.51.100.${at}`, MUNICH),
  );
  const users = Array.from({ length: 250 }, (_, at) => `203.0.${at}.9`);
  const choicesAmong = (some: readonly Destination[], position: Position | null) =>
    users.map((address) => chooseDestination(directory(some), { address, position })?.destination);

  test.each([
    ['by distance', GARCHING],
    ['without positions', null],
  ])('%s, users are spread, and each keeps its own', (_, position) => {
    const before = choicesAmong(destinations, position);
    expect(new Set(before).size).toBe(10);
    expect(choicesAmong(destinations.toReversed(), position)).toEqual(before);
    const [ended, ...others] = destinations;
    const after = choicesAmong(others, position);
    for (const [at, one] of before.entries()) if (one !== ended) expect(after[at]).toBe(one);
  });

  test('all users of a network get the same one', () => {
    const [one, other] = ['203.0.113.1', '203.0.113.200'].map((address) =>
      chooseDestination(directory(destinations), { address, position: null }),
    );
    expect(one).toEqual(other);
  });
});

describe('published ports', () => {
  const published = [
    destination('published-1.munich', '198.51.100.8', MUNICH),
    destination('published-2.munich', '198.51.100.9', MUNICH),
    destination('published-3.berlin', '198.51.100.10', BERLIN),
  ];
  const choose = (instances: readonly Destination[], address: string, position: Position | null) =>
    chooseDestination(directory(instances, { published }), { address, position })?.destination
      .instance;

  test('a user who reaches no instance gets the nearest one', () => {
    expect(choose([BEHIND_NAT], '203.0.113.7', POTSDAM)).toBe('published-3.berlin');
    expect(choose([BEHIND_NAT], '203.0.113.7', GARCHING)).toBe('published-1.munich');
    expect(choose([], '10.0.0.7', null)).toBe('published-1.munich');
  });

  test('other users get an instance', () => {
    expect(choose([BEHIND_NAT], '10.0.0.7', POTSDAM)).toBe('web-3');
    expect(choose([BEHIND_NAT, IN_MUNICH], '203.0.113.7', POTSDAM)).toBe('web-1');
  });
});
