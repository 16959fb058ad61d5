import { expect, it } from 'vitest';
import { MemoryDownlink } from '../adapters/memory/uplink.ts';
import { VirtualClock } from '../sim/memory/clock.ts';
import { ParentLink } from './parent-link.ts';

it('connects again after it was closed, as when a replica regains the leadership', async () => {
  const due: (() => void)[] = [];
  const ignore = () => undefined;
  const parent = new MemoryDownlink({
    clock: new VirtualClock(),
    schedule: (one) => due.push(one),
  });
  await parent.open({ received: ignore, closed: ignore });
  const sessions: string[] = [];
  const link = new ParentLink(
    { uplink: parent.uplink('shop'), newSessionId: () => `session-${sessions.length + 1}` },
    {
      opened: (session) => sessions.push(session),
      desiredReceived: ignore,
      streamRequested: ignore,
      closed: ignore,
    },
  );
  for (let term = 1; term <= 2; term++) {
    link.open();
    while (due.length > 0) due.shift()?.();
    const closed = link.close();
    while (due.length > 0) due.shift()?.();
    await closed;
  }
  expect(sessions).toEqual(['session-1', 'session-2']);
});
