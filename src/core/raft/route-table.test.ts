import { expect, test } from 'vitest';
import { limits } from '../base/limits/limits.ts';
import { formatRoute, parseRoute, RouteTable } from './route-table.ts';

/** The table of replica `a`, whose neighbours are `b` and `c`. */
function createTable(): RouteTable {
  const table = new RouteTable('a');
  for (const neighbour of ['b', 'c']) table.connected(neighbour, []);
  return table;
}

test('paths are sorted by length, and only the first one is reported', () => {
  const table = createTable();
  expect(table.receive('b', { to: 'z', path: ['x', 'y'] })).toEqual(['b', 'x', 'y']);
  expect(table.receive('c', { to: 'z', path: [] })).toBeNull();
  expect(table.pathsTo('z')).toEqual([['c'], ['b', 'x', 'y']]);
  table.receive('c', { to: 'z', path: null });
  expect(table.pathsTo('z')).toEqual([['b', 'x', 'y']]);
});

test('routes/only-established: connections are announced to neighbours, and learnt routes are not', () => {
  const table = createTable();
  const lines = (announcements: ReturnType<RouteTable['connected']>) =>
    announcements.map(({ neighbour, route }) => `${neighbour}: ${formatRoute(route)}`);
  table.receive('b', { to: 'z', path: [] });
  expect(lines(table.connected('y', ['b']))).toEqual(['b: route b,y', 'c: route b,y']);
  expect(lines(table.disconnected('c'))).toEqual(['b: withdraw c']);
  expect(lines(table.connected('d', []))).toEqual(['b: route d', 'd: route b', 'd: route b,y']);
});

test('routes/no-loops: a path through this replica is shortened, and other loops are ignored', () => {
  const table = createTable();
  for (const path of [['a'], ['a', 'x'], ['x', 'b'], ['z', 'x']]) {
    table.receive('b', { to: 'z', path });
    expect(table.pathsTo('z')).toEqual([]);
  }
  table.receive('b', { to: 'z', path: ['a', 'c', 'x'] });
  expect(table.pathsTo('z')).toEqual([['c', 'x']]);
});

test("routes/bounded-state: a neighbour's routes are limited, and end with its connection", () => {
  const table = createTable();
  const ids = Array.from({ length: limits.routesPerNeighbour + 1 }, (_, at) => `r${at}`);
  const reachable = () => ids.filter((id) => table.pathsTo(id).length > 0);
  for (const to of ids) for (const from of ['b', 'x']) table.receive(from, { to, path: [] });
  expect(reachable()).toEqual(ids.slice(0, -1));
  table.disconnected('b');
  expect(reachable()).toEqual([]);
});

test('only valid announcements are parsed', () => {
  for (const path of [null, [], ['x', 'y']])
    expect(parseRoute(formatRoute({ to: 'z', path }))).toEqual({ to: 'z', path });
  const tooLong = Array.from({ length: limits.orchestratorReplicas + 1 }, (_, at) => `r${at}`);
  for (const list of ['', 'a,,b', 'a,b,a', '../a', tooLong.join()])
    expect(parseRoute(`route ${list}`)).toBeNull();
  for (const text of ['hello', 'withdraw a,b']) expect(parseRoute(text)).toBeNull();
});
