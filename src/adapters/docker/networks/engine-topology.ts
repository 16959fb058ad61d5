/** Reads what Docker needs firewall rules for, including the containers of other programs. */
import type { EngineTopology } from '../../../ports/network-rules.ts';
import type { EngineApi } from '../engine/engine-api.ts';
import { EngineNetworks } from './engine-networks.ts';

export async function readTopology(engine: EngineApi): Promise<EngineTopology> {
  const bridges = (await new EngineNetworks(engine).list())
    .filter(({ Driver }) => Driver === 'bridge')
    .map(
      ({ Id, Options }) => Options?.['com.docker.network.bridge.name'] || `br-${Id.slice(0, 12)}`,
    );
  const ports: EngineTopology['ports'][number][] = [];
  for (const { Id } of await engine.listContainers()) {
    // Unlike the list, an inspection waits for a start or an exit that is in progress.
    const { Networks, Ports } = (await engine.inspectContainer(Id))?.NetworkSettings ?? {};
    const addresses = Object.values(Networks ?? {})
      .flatMap(({ GlobalIPv6Address = '', IPAddress }) => [IPAddress, GlobalIPv6Address])
      .filter((address) => address !== '');
    for (const [key, bindings] of Object.entries(Ports ?? {})) {
      const [port, protocol = 'tcp'] = key.split('/');
      for (const { HostPort } of bindings ?? [])
        for (const address of addresses)
          ports.push({
            address,
            protocol,
            containerPort: Number(port),
            hostPort: Number(HostPort),
          });
    }
  }
  return { bridges, ports };
}
