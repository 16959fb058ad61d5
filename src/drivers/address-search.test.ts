import { expect, test } from 'vitest';
import type { UplinkListener } from '../ports/uplink.ts';
import { VirtualClock } from '../sim/memory/clock.ts';
import { ParentSearch } from './address-search.ts';

function start() {
  const clock = new VirtualClock(0);
  const seen = { searches: 0, reopens: 0, isNew: false };
  const search = new ParentSearch({
    clock,
    search: async () => ++seen.searches > 0 && seen.isNew,
    onFailure: (error) => expect.fail(String(error)),
  });
  const ignore = () => undefined;
  let link: UplinkListener = { opened: ignore, received: ignore, closed: ignore };
  const uplink = search.watch({
    open: (listener) => {
      link = listener;
    },
    send: ignore,
    reopen: () => void seen.reopens++,
    close: async () => undefined,
  });
  uplink.open(link);
  const pass = async (seconds: number) => {
    for (let second = 0; second < seconds; second++) {
      clock.advance(1_000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { clock, link, pass, search, seen, uplink };
}

test('discovery/only-while-disconnected', async () => {
  const { clock, link, pass, seen, uplink } = start();
  link.opened();
  await pass(60);
  link.closed('the parent restarts');
  await pass(4);
  link.opened();
  await pass(60);
  expect(seen.searches).toBe(0);
  expect(clock.nextAtMs()).toBeNull();

  link.closed('no route');
  await pass(60);
  expect(seen).toMatchObject({ searches: 6, reopens: 0 });
  await uplink.close();
  await pass(60);
  expect(seen.searches).toBe(6);
});

test('a new address interrupts a dial, but never an open link', async () => {
  const { link, pass, search, seen } = start();
  seen.isNew = true;
  await pass(5);
  expect(seen).toMatchObject({ searches: 1, reopens: 1 });
  link.opened();
  search.requestFailed();
  await pass(60);
  expect(seen).toMatchObject({ searches: 2, reopens: 1 });
});
