import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { writeImage } from '../../../../test/rig/layers.ts';
import { serveImage } from './loopback-registry.ts';

test('docker/secret-registry-path: serves only reads with the secret, until it closes', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'tendril-loopback-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const image = await writeImage(folder, []);
  const registry = await serveImage(image, () => undefined);
  const [host, secret = ''] = registry.name.split('/');
  const request = (path: string, method = 'GET') =>
    fetch(`http://${host}/v2/${path}/a/blobs/sha256:${image.config.sha256}`, { method });
  expect((await request('guess')).status).toBe(404);
  expect((await request(secret, 'DELETE')).status).toBe(405);
  expect(registry.wasReached()).toBe(false);
  expect(await (await request(secret)).text()).toBe(await readFile(image.config.path, 'utf8'));
  registry.close();
  await expect(request(secret)).rejects.toThrow();
});
