import { expect, test } from 'vitest';
import { MemoryBackend } from '../../api/testing/memory-backend.ts';
import { painter } from '../output/painter.ts';
import { formatNotices, formatStatus } from './status.ts';

test('status says that it does not count the nodes of clusters, if there are clusters', () => {
  const statusWith = (known: number) => {
    const status = { ...new MemoryBackend().status(), clusters: { known, connected: known } };
    return formatStatus(status, 'https://root:7443', 0, painter(false));
  };
  expect(statusWith(0)).toMatch(/^Nodes: +0$/m);
  expect(statusWith(1)).toMatch(/^Nodes: +0 \(excluding sites\)$/m);
});

test('status shows a notice that several services share once', () => {
  const text = 'stopped by ada, but started at ulm';
  const notices = ['shop-db', 'shop-till'].map((service) => ({ service, text }));
  const status = { ...new MemoryBackend().status(), notices };
  expect(formatNotices(status)).toMatch(
    /Stopped or waiting:?\n *shop-db.*shop-till: stopped by ada, but started at ulm\n$/,
  );
});
