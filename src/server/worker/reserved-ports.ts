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
  published: readonly { readonly port: number }[],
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
  for (const { port } of published) {
    const address = separateAddressOf(parseListen(listen).host);
    reserved.push({
      protocol: 'tcp',
      port,
      address,
      purpose: 'a published port',
      isPublished: true,
    });
  }
  return reserved;
}

function separateAddressOf(host: string): string | undefined {
  return isAnyAddress(host) || isLoopback(host) ? undefined : host;
}
