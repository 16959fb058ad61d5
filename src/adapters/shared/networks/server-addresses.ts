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

  /** `listHosts` returns names and addresses. */
  constructor(listHosts: () => readonly string[]) {
    this.#listHosts = listHosts;
  }

  /** The addresses behind the default gateway. The engine avoids other routes by itself. */
  async listUnrouted(): Promise<string[]> {
    const [all, routes] = [await this.list(), await readNodeRoutes()];
    return all.filter((address) => !routes.some((route) => subnetContains(route, address)));
  }

  async list(): Promise<string[]> {
    const hosts = this.#listHosts();
    const resolved = Promise.allSettled(hosts.map((host) => this.#resolve(host)));
    await Promise.race([resolved, delay(LOOKUP_TIMEOUT_MS, undefined, { ref: false })]);
    return hosts.flatMap((host) => this.#known.get(host) ?? []);
  }

  async #resolve(host: string): Promise<void> {
    const found = await lookup(host, { all: true });
    this.#known.set(
      host,
      found.map(({ address }) => address),
    );
  }
}
