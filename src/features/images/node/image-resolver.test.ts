import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { Fleet } from '../../../services/values/core/testing/fleet.ts';
import { imageLimits } from '../core/limits.ts';
import { ImageResolver } from './image-resolver.ts';
import { Registries } from './registry-client.ts';

it('looks up a limited number of images at a time, and the others afterwards', async () => {
  const server = createServer((_, response) => response.writeHead(404).end());
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const resolver = new ImageResolver({
    core: new Fleet().root.core,
    registries: new Registries(systemClock, {}),
    nodes: () => [],
    cipher: () => null,
  });
  const connect = vi.spyOn(resolver, 'connect');
  const results = Promise.allSettled(
    Array.from({ length: 50 }, (_, tag) =>
      resolver.resolve({ namespace: 'default', image: `127.0.0.1:${port}/till:${tag}` }),
    ),
  );
  await once(server, 'connection');
  expect(connect).toHaveBeenCalledTimes(imageLimits.registryLookups);
  for (const one of await results)
    expect(one).toMatchObject({ reason: { code: 'image_not_found' } });
});
