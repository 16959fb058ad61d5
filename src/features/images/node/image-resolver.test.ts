import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { until } from '../../../../test/rig/until.ts';
import { systemClock } from '../../../adapters/system-clock/clock.ts';
import { Fleet } from '../../../services/values/core/testing/fleet.ts';
import { imageLimits } from '../core/limits.ts';
import { ImageResolver } from './image-resolver.ts';
import { Registries } from './registry-client.ts';

it('looks up a limited number of images at a time for each namespace', async () => {
  const held: ServerResponse[] = [];
  let isHolding = true;
  const server = createServer(({ url }, response) => {
    if (isHolding && url?.includes('/evil/')) held.push(response);
    else response.writeHead(404).end();
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const resolver = new ImageResolver({
    core: new Fleet().root.core,
    registries: new Registries(systemClock, {}),
    nodes: () => [],
    cipher: () => null,
  });
  const resolve = (namespace: string, tag: number) =>
    resolver
      .resolve({ namespace, image: `127.0.0.1:${port}/${namespace}:${tag}` })
      .catch(({ code }) => code);
  const results = Promise.all(Array.from({ length: 50 }, (_, tag) => resolve('evil', tag)));
  await until('the lookups wait', () => held.length >= imageLimits.registryLookups, 10_000);
  expect(await resolve('bank', 1)).toBe('image_not_found');
  expect(held).toHaveLength(imageLimits.registryLookups);
  isHolding = false;
  for (const response of held) response.writeHead(404).end();
  expect(await results).toEqual(Array(50).fill('image_not_found'));
});
