/**
 * Measures the users of an instance, also where a proxy accepts their connections. Such a user
 * would otherwise seem to be on this machine.
 *
 * Docker leads users to a container by NAT, or with docker-proxy where it may not change the
 * firewall. By default it does both: docker-proxy serves the programs on the same machine. So both
 * places are watched, and the connections between proxy and instance are left out.
 */
import type { LatencyProbe, UserConnections } from '../../../ports/latency-probe.ts';
import type { ListeningProcess } from '../../../ports/runtime.ts';

interface Proxy {
  readonly address: string;
  /** Without a connection to the proxy, those from its address are connections of users. */
  isUsed: boolean;
}

export class ProxiedProbe {
  readonly #probe: LatencyProbe;
  /** By instance. */
  readonly #proxies = new Map<string, Proxy>();

  constructor(probe: LatencyProbe) {
    this.#probe = probe;
  }

  async watch(id: string, { pid, ports, proxy }: ListeningProcess): Promise<void> {
    await this.#probe.watch({ id, pid, ports });
    if (proxy === undefined) return;
    await this.#probe.watch({ id: proxyOf(id), pid: proxy.pid, ports: proxy.ports });
    this.#proxies.set(id, { address: proxy.address, isUsed: false });
  }

  async unwatch(id: string): Promise<void> {
    this.#proxies.delete(id);
    await this.#probe.unwatch(proxyOf(id));
    await this.#probe.unwatch(id);
  }

  async read(id: string): Promise<UserConnections> {
    const proxy = this.#proxies.get(id);
    if (proxy === undefined) return await this.#probe.read(id);
    const [direct, forwarded] = await Promise.all([
      this.#probe.read(id),
      this.#probe.read(proxyOf(id)),
    ]);
    proxy.isUsed ||= forwarded.connected.length + forwarded.roundTrips.length > 0;
    if (!proxy.isUsed) return direct;
    const isUser = (address: string) => address !== proxy.address;
    const connected = direct.connected.filter(isUser);
    const roundTrips = direct.roundTrips.filter(({ address }) => isUser(address));
    return {
      connected: [...new Set([...connected, ...forwarded.connected])],
      roundTrips: [...roundTrips, ...forwarded.roundTrips],
    };
  }

  async close(): Promise<void> {
    this.#proxies.clear();
    await this.#probe.close();
  }
}

/** The id under which the probe knows the proxy of an instance. */
function proxyOf(id: string): string {
  return `${id} proxy`;
}
