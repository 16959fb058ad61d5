import { expect, test } from 'vitest';
import { serviceSpecSchema } from '../../core/model/spec/service.ts';
import { type Client, NO_ADDRESS } from '../../ports/network-rules.ts';
import { startBehindFirewall } from './container-firewall.ts';

test('a container that fails to start leaves rules that admit no other container', async () => {
  const admitted: Client[] = [];
  const spec = serviceSpecSchema.parse({
    runtime: 'container',
    image: 'till',
    uses: [{ service: 'db' }],
  });
  const started = startBehindFirewall(
    { bridge: async () => null, networkClient: async () => null },
    {
      assignment: { id: 'till-1', service: 'till', spec },
      hostPorts: {},
      address: 'localhost',
      network: { hosts: {}, admit: async (client) => void admitted.push(client) },
    },
    () => Promise.reject(new Error('no such program')),
  );
  await expect(started).rejects.toThrow('no such program');
  expect(admitted.at(-1)).toEqual({ address: NO_ADDRESS });
});
