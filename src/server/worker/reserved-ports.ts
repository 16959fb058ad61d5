/**
 * Lists the ports that Tendril itself needs on a node. A trial bind would miss them, because some
 * open only on demand, or after the instances have started (agent/one-owner-per-port).
 */
import { DISCOVERY_PORT } from '../../adapters/udp/discovery-port.ts';
import type { PortProtocol } from '../../core/model/spec/service.ts';
import type { ReservedPort } from '../../ports/host-ports.ts';
import { DEFAULT_PEER_PORT } from '../../services/connections/node/peer-port.ts';
import { isAnyAddress, isLoopback, parseListen } from '../up/listen.ts';
import type { Profile } from '../up/profile.ts';

export function listReservedPorts(
  profile: Pick<Profile, 'dns' | 'formation' | 'listen' | 'orchestrates' | 'peerPort'>,
  published: Iterable<number> = [],
): ReservedPort[] {
  const { dns, formation, listen, orchestrates, peerPort = DEFAULT_PEER_PORT } = profile;
  const reserved: ReservedPort[] = [
    { protocol: 'tcp', port: peerPort, purpose: 'connections between nodes (--peer-port)' },
  ];
  const add = (protocol: PortProtocol, text: string, purpose: string) => {
    const { host, port } = parseListen(text);
    reserved.push({ protocol, port, address: separateAddressOf(host), purpose });
  };
  // Any member of a micro cloud may become its orchestrator.
  if (orchestrates || formation !== undefined) {
    add('tcp', listen, "Tendril's API (--listen)");
    add('udp', `:${DISCOVERY_PORT}`, "Tendril's LAN discovery");
  }
  if (formation !== undefined) add('udp', listen, "Tendril's gossip (--listen)");
  if (dns)
    for (const protocol of ['tcp', 'udp'] as const)
      add(protocol, dns.listen, "Tendril's DNS server (--dns)");
  for (const port of published) reserved.push(describePublishedPort(listen, port));
  return reserved;
}

/** A published port is opened on the same address as the API. */
export function describePublishedPort(listen: string, port: number): ReservedPort {
  const address = separateAddressOf(parseListen(listen).host);
  return { protocol: 'tcp', port, address, purpose: 'a published port' };
}

function separateAddressOf(host: string): string | undefined {
  return isAnyAddress(host) || isLoopback(host) ? undefined : host;
}
