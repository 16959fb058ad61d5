import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { ByteCollector } from './byte-collector.ts';

test('keeps the order of any number of pieces, and can be used again', () => {
  const collector = new ByteCollector();
  for (const count of [1_000, 0, 1, 256, 257]) {
    const bytes = randomBytes(count);
    for (const byte of bytes) collector.add(Uint8Array.of(byte));
    expect([collector.length, collector.take()]).toEqual([count, bytes]);
  }
});

test('does not refer to earlier pieces', () => {
  const [collector, piece] = [new ByteCollector(), Buffer.of(1)];
  for (let count = 0; count < 10_000; count += 1) collector.add(piece);
  piece.fill(2);
  expect(collector.take().indexOf(2)).toBeGreaterThan(9_000);
});
