import type { HostPorts } from '../ports/host-ports.ts';
import type { Host } from './runtime.ts';

/** Offers the ports of a machine one after the other. */
export class SimulatedHostPorts implements HostPorts {
  readonly #host: Host;
  #next = 20_000;

  constructor(host: Host) {
    this.#host = host;
  }

  async pick(): Promise<number> {
    const taken = new Set(
      [...this.#host.instances.values()].flatMap((one) => one.endpoints.map(({ port }) => port)),
    );
    do this.#next = this.#next >= 29_999 ? 20_000 : this.#next + 1;
    while (taken.has(this.#next));
    return this.#next;
  }

  /** A simulated machine runs no other programs. */
  async isBound(): Promise<boolean> {
    return false;
  }
}
