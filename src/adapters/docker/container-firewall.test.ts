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
    { run: () => Promise.reject(new Error('no such program')), kill: async () => undefined },
  );
  await expect(started).rejects.toThrow('no such program');
  expect(admitted.at(-1)).toEqual({ address: NO_ADDRESS });
});

test('a container whose port cannot be closed is killed before its start-up rules end', async () => {
  const steps: unknown[] = [];
  const ports = [{ containerPort: 5432, reach: 'services' }];
  const spec = serviceSpecSchema.parse({ runtime: 'container', image: 'db', ports });
  const admit = async (client: Client) => {
    if ('pid' in client) throw new Error('nft failed');
    steps.push('address' in client && client.address);
  };
  const started = startBehindFirewall(
    { bridge: async () => null, networkClient: async () => ({ address: '172.17.0.2', pid: 7 }) },
    {
      assignment: { id: 'db-1', service: 'db', spec },
      hostPorts: {},
      address: 'localhost',
      network: { hosts: {}, admit },
    },
    { run: async () => void steps.push('run'), kill: async () => void steps.push('kill') },
  );
  await expect(started).rejects.toThrow('nft failed');
  expect(steps).toEqual([null, 'run', 'kill', NO_ADDRESS]);
});
