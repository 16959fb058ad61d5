/** Docker Swarm with its default settings. */
import { until } from '../../test/rig/until.ts';
import { startEngines } from './engines.ts';
import { SwarmApi } from './swarm-api.ts';
import type { StartPeerSystem } from './system.ts';

export const startSwarm: StartPeerSystem = async (machines, atEnd) => {
  const { manager, worker, imageId, version } = await startEngines(machines, atEnd);
  const { address } = machines.manager.host;
  await manager.docker('swarm', 'init', '--advertise-addr', address);
  const token = await manager.docker('swarm', 'join-token', '--quiet', 'worker');
  await worker.docker('swarm', 'join', '--token', token, address);
  await until(
    'both nodes of Swarm are ready',
    async () => (await manager.docker('node', 'ls', '--format', '{{.Status}}')) === 'Ready\nReady',
    60_000,
  );
  return {
    version,
    // With the name of the image, Swarm would ask a registry before each start.
    create: (name, command, replicas) =>
      new SwarmApi(manager.socketPath, imageId, command).createService(name, replicas),
    async remove(name) {
      await manager.docker('service', 'rm', name);
    },
  };
};
