import { PassThrough } from 'node:stream';
import { expect, it } from 'vitest';
import { limits } from '../../core/base/limits/limits.ts';
import { VirtualClock } from '../../sim/memory/clock.ts';
import { ChildStreams } from './child-streams.ts';

function setUp() {
  const requested: string[] = [];
  let next = 0;
  const streams = new ChildStreams({
    clock: new VirtualClock(),
    newId: () => `stream-${next++}`,
    request: (_child, id) => requested.push(id),
  });
  return { streams, requested };
}

it('accepts a stream only from the child that was asked for it', async () => {
  const { streams, requested } = setUp();
  const dialled = streams.dial('n1');
  const [id = ''] = requested;
  expect([streams.findPurpose(id, 'n2'), streams.findPurpose(id, 'n1')]).toEqual([null, 'request']);
  const stream = new PassThrough();
  streams.arrived(id, stream);
  expect(await dialled).toBe(stream);
  expect(streams.findPurpose(id, 'n1')).toBeNull();
});

it('asks a child again that has connected meanwhile', () => {
  const { streams, requested } = setUp();
  for (const child of ['n1', 'n2']) void streams.dial(child);
  streams.repeat('n2');
  expect(requested).toEqual(['stream-0', 'stream-1', 'stream-1']);
});

it('survives a stream that fails before its user listens', async () => {
  const { streams, requested } = setUp();
  const dialled = streams.dial('n1');
  const stream = new PassThrough();
  const closed = new Promise((resolve) => stream.once('close', resolve));
  // A child causes this by sending a malformed frame right after its upgrade request.
  streams.arrived(requested[0] ?? '', stream);
  stream.destroy(new Error('Invalid WebSocket frame'));
  await closed;
  expect((await dialled).destroyed).toBe(true);
});

it('leaves no timer behind when it stops', async () => {
  let timers = 0;
  const clock = new VirtualClock();
  clock.startTimer = () => {
    timers += 1;
    return () => {
      timers -= 1;
    };
  };
  const streams = new ChildStreams({ clock, newId: () => 'stream', request: () => undefined });
  const dialled = streams.dial('n1');
  streams.stop();
  await expect(dialled).rejects.toThrow('shutting down');
  await expect(streams.dial('n1')).rejects.toThrow('shutting down');
  expect(timers).toBe(0);
});

it('does not let a silent child use up the requests of the others', async () => {
  const { streams, requested } = setUp();
  const [oldest] = Array.from({ length: limits.openStreams }, () => streams.dial('silent'));
  await expect(streams.dial('silent')).rejects.toMatchObject({ code: 'limit_reached' });
  void streams.dial('n1');
  expect(streams.findPurpose(requested.at(-1) ?? '', 'n1')).toBe('request');
  await expect(oldest).rejects.toMatchObject({ code: 'unavailable' });
});
