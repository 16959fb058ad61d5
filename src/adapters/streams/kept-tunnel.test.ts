import { expect, test } from 'vitest';
import { KeptTunnel } from './kept-tunnel.ts';

test('a request during shutdown opens no tunnel', async () => {
  let dials = 0;
  const kept = new KeptTunnel(() => {
    dials += 1;
    return Promise.reject(new Error('the parent is offline'));
  });
  const pending = kept.get();
  kept.close();
  await expect(pending).rejects.toThrow('shutting down');
  await expect(kept.get()).rejects.toThrow('shutting down');
  expect(dials).toBe(0);
});
