import { expect, it } from 'vitest';
import { DownloadPacer } from './download-pacer.ts';

const RATE = 10_000;

/** Runs the downloads at once in virtual time, and returns the time and bytes of each. */
async function download(children: readonly string[], rateOf: (ms: number) => number | undefined) {
  let nowMs = 0;
  const timers: { readonly atMs: number; readonly action: () => void }[] = [];
  const startTimer = (delayMs: number, action: () => void) => {
    timers.push({ atMs: nowMs + delayMs, action });
    return () => undefined;
  };
  const clock = { elapsedMs: () => nowMs, startTimer };
  const pacer = new DownloadPacer({ clock, rateOf: () => rateOf(nowMs) });
  const content = Buffer.alloc(100_000, 'tendril');
  async function* chunks() {
    yield* [content.subarray(0, 65_536), content.subarray(65_536)];
  }
  const seconds = children.map(async (child) => {
    const pieces = [];
    for await (const piece of pacer.pace(child, chunks())) pieces.push(piece);
    expect(Buffer.concat(pieces).equals(content)).toBe(true);
    return Math.round(nowMs / 1_000);
  });
  for (;;) {
    await new Promise(setImmediate);
    const next = timers.sort((a, b) => a.atMs - b.atMs).shift();
    if (!next) return Promise.all(seconds);
    nowMs = next.atMs;
    next.action();
  }
}

it("shares a child's rate among its downloads, but not with other children", async () => {
  expect(await download(['ulm', 'ulm', 'bonn'], () => RATE)).toEqual([20, 20, 10]);
});

it('finishes at once when the limit is removed', async () => {
  expect(await download(['ulm'], (nowMs) => (nowMs < 3_000 ? RATE : undefined))).toEqual([3]);
});
