import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { ChildConnections } from './child-connections.ts';

test('admission/connections-end-too, except for a successor that has the same name', async () => {
  const clock = new VirtualClock();
  const records = new Map<string, { isRevoked?: true }>();
  const children = new ChildConnections({ clock, findChild: (name) => records.get(name) });
  const join = (name: string) => {
    const connection = new PassThrough();
    records.set(name, {});
    children.add(name, connection);
    return connection;
  };
  const connections = ['revoked', 'removed', 'member'].map(join);
  records.set('revoked', { isRevoked: true }).delete('removed');
  children.closeFormer();
  connections.push(join('removed'));
  children.closeFormer();
  expect(connections.map(({ destroyed }) => destroyed)).toEqual([true, false, false, false]);
  await clock.advance(10_000);
  expect(connections.map(({ destroyed }) => destroyed)).toEqual([true, true, false, false]);
});
