/**
 * Measures the users of an instance, even where a proxy accepts their connections. Such users would
 * otherwise appear to be on this machine.
 *
 * Docker routes users to a container by NAT, or through docker-proxy where it may not change the
 * firewall. By default it does both, with docker-proxy serving programs on the same machine. Both
 * places are therefore watched, and the connections between proxy and instance are excluded.
 */
import type { LatencyProbe, UserConnections } from '../../../ports/latency-probe.ts';
import type { ListeningProcess } from '../../../ports/runtime.ts';

interface Proxy {
  readonly address: string;
  /**
   * Whether anything has connected to the proxy. Until then, connections from its address count as
   * user connections.
   */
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
