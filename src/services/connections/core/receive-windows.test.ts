import { expect, test } from 'vitest';
import { limits } from '../../../core/base/limits/limits.ts';
import { FIRST_WINDOWS, type ReceiveWindows, resizeWindows } from './receive-windows.ts';

interface Link {
  readonly megabits: number;
  readonly roundTripMs: number;
}

/** A sender always has data. Between half of the window and all of it is on its way. */
function transfer(start: ReceiveWindows, link: Link, share: number) {
  const bytesPerMs = link.megabits * 125;
  const idle = { roundTripMs: link.roundTripMs, receivedBytes: 0, unreadBytes: 0 };
  let windows = resizeWindows(start, idle);
  let sample = idle;
  for (let ping = 0; ping < 15; ping += 1) {
    const receivedBytes = windows.sessionBytes * share;
    const roundTripMs = Math.max(link.roundTripMs, receivedBytes / bytesPerMs);
    sample = { roundTripMs, receivedBytes, unreadBytes: 0 };
    windows = resizeWindows(windows, sample);
  }
  const use = sample.receivedBytes / sample.roundTripMs / bytesPerMs;
  return { windows, use, roundTripMs: sample.roundTripMs };
}

test.each([
  { megabits: 2, roundTripMs: 200 },
  { megabits: 10, roundTripMs: 40 },
  { megabits: 100, roundTripMs: 100 },
  { megabits: 500, roundTripMs: 20 },
])(
  'connections/independent-streams: a transfer fills $megabits Mbit/s, and others wait three round trips at most',
  (link) => {
    for (const share of [0.5, 1]) {
      const { roundTripMs, use } = transfer(FIRST_WINDOWS, link, share);
      expect(use).toBeCloseTo(1);
      expect(roundTripMs).toBeLessThanOrEqual(3.01 * link.roundTripMs);
    }
  },
);

test('the window shrinks when the link becomes slow, but not when the sender pauses', () => {
  const { windows } = transfer(FIRST_WINDOWS, { megabits: 100, roundTripMs: 40 }, 1);
  const pause = { roundTripMs: 40, receivedBytes: 100, unreadBytes: 0 };
  expect(resizeWindows(windows, pause)).toEqual(windows);
  const slow = transfer(windows, { megabits: 10, roundTripMs: 40 }, 1);
  expect(slow.roundTripMs).toBeCloseTo(120);
});

test('streams have small windows until most of the unread data is read', () => {
  let windows = FIRST_WINDOWS;
  const sizes = [0.9, 1.1, 0.9, 0.4].map((share) => {
    const unreadBytes = share * limits.tunnelUnreadBytes;
    windows = resizeWindows(windows, { roundTripMs: 1, receivedBytes: 0, unreadBytes });
    return windows.streamBytes;
  });
  expect(sizes).toEqual([limits.tunnelWindowBytes, 65_535, 65_535, limits.tunnelWindowBytes]);
});

test('after a pause, a transfer fills a link whose round trip has grown', () => {
  const { windows } = transfer(FIRST_WINDOWS, { megabits: 20, roundTripMs: 20 }, 1);
  expect(transfer(windows, { megabits: 20, roundTripMs: 600 }, 1).use).toBeCloseTo(1);
});
