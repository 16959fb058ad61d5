/**
 * The addresses through which a node reaches its orchestrators. A container network that covered
 * one would cut the node off, and that could not be undone remotely.
 */
import { lookup } from 'node:dns/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { subnetContains } from '../../../core/base/subnets.ts';
import { readNodeRoutes } from './node-routes.ts';

/** A site without its uplink must not wait for the resolver's own, much longer timeout. */
const LOOKUP_TIMEOUT_MS = 2_000;

export class ServerAddresses {
  readonly #listHosts: () => readonly string[];
  readonly #known = new Map<string, readonly string[]>();
  /** For each lookup in progress, resolves when the lookup has ended or timed out. */
  readonly #lookups = new Map<string, Promise<unknown>>();

  /** `listHosts` returns names and addresses, and an empty string for a root's missing parent. */
  constructor(listHosts: () => readonly string[]) {
    this.#listHosts = listHosts;
  }

  /** The addresses behind the default gateway. The engine avoids other routes by itself. */
  async listUnrouted(): Promise<string[]> {
    const [all, routes] = [await this.list(), await readNodeRoutes()];
    return all.filter((address) => !routes.some((route) => subnetContains(route, address)));
  }

  async list(): Promise<string[]> {
    const hosts = this.#listHosts().filter((host) => host !== '');
    // Calls share a lookup and its timeout, or an offline boot would wait once for each network.
    await Promise.all(hosts.map((host) => this.#lookups.get(host) ?? this.#startLookup(host)));
    return hosts.flatMap((host) => this.#known.get(host) ?? []);
  }

  #startLookup(host: string): Promise<unknown> {
    const ended = Promise.allSettled([this.#resolve(host)]).then(() => this.#lookups.delete(host));
    const bounded = Promise.race([ended, delay(LOOKUP_TIMEOUT_MS, undefined, { ref: false })]);
    this.#lookups.set(host, bounded);
    return bounded;
  }

  async #resolve(host: string): Promise<void> {
    const found = await lookup(host, { all: true });
    this.#known.set(
      host,
      found.map(({ address }) => address),
    );
  }
}
