import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { readFrames } from './debug-frames.ts';

test('a stream that ends within a frame is a broken connection', async () => {
  const frames = readFrames(Readable.from([Buffer.of(0, 0, 0, 9, 1)]));
  await expect(frames.next()).rejects.toMatchObject({ code: 'unreachable' });
});
