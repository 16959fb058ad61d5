import koffi from 'koffi';
import { expect, test } from 'vitest';
import { trimHeap } from './trim-heap.ts';

test('freed memory below a block that is still in use returns to the kernel', () => {
  const libc = koffi.load(null);
  const [strdup, free] = [libc.func('void *strdup(str)'), libc.func('void free(void *)')];
  const text = 'x'.repeat(50_000);
  const blocks = Array.from({ length: 2_000 }, () => strdup(text));
  for (const block of blocks.filter((_, at) => at % 100 !== 99)) free(block);
  const before = process.memoryUsage.rss();
  trimHeap();
  expect(before - process.memoryUsage.rss()).toBeGreaterThan(50e6);
});
