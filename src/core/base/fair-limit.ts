/**
 * Limits the connections of a listener, in total and per address, so that no address can keep the
 * others out. At the limit, a new connection replaces the oldest one of the address with the most
 * connections.
 *
 * If that is the new connection's own address, the oldest connection is protected for `graceMs`,
 * and the new one is refused until then. Otherwise many simultaneous connections would replace each
 * other, and none would succeed. An infinite `graceMs` suits long-lived connections, which are then
 * replaced only if that makes the shares more even.
 */
export class FairLimit {
  readonly #max: number;
  readonly #maxPerAddress: number;
  readonly #graceMs: number;
  /** The connections of each address, the oldest first. */
  readonly #byAddress = new Map<string, Map<string, CountedConnection>>();
  #count = 0;

  constructor(max: number, maxPerAddress: number, graceMs: number) {
    this.#max = max;
    this.#maxPerAddress = maxPerAddress;
    this.#graceMs = graceMs;
  }

  get count(): number {
    return this.#count;
  }

  has(address: string, port: number): boolean {
    return this.#byAddress.get(machineOf(address))?.has(`${address} ${port}`) ?? false;
  }

  /**
   * Registers a new connection, or returns false if it must be refused. `end` is called if a later
   * connection evicts this one.
   */
  admit(address: string, port: number, nowMs: number, end: () => void): boolean {
    // Drop any earlier entry for this address and port. One can exist if the port was reused before
    // its close was reported, or if both connections have already closed and have no address.
    this.release(address, port);
    const network = machineOf(address);
    const crowded = this.#crowded(network);
    if (crowded !== null) {
      const [oldest] = this.#byAddress.get(crowded) ?? [];
      if (
        oldest === undefined ||
        (crowded === network && nowMs - oldest[1].sinceMs < this.#graceMs)
      )
        return false;
      this.#forget(crowded, oldest[0]);
      oldest[1].end();
    }
    const connections = this.#byAddress.get(network) ?? new Map<string, CountedConnection>();
    this.#byAddress.set(network, connections.set(`${address} ${port}`, { sinceMs: nowMs, end }));
    this.#count++;
    return true;
  }

  /** Call this when the connection has closed or no longer counts. Calling it twice is safe. */
  release(address: string, port: number): void {
    this.#forget(machineOf(address), `${address} ${port}`);
  }

  #forget(network: string, connection: string): void {
    const connections = this.#byAddress.get(network);
    if (!connections?.delete(connection)) return;
    this.#count--;
    if (connections.size === 0) this.#byAddress.delete(network);
  }

  /**
   * The address that must give up a connection before `network` can have another one, or null if
   * none must.
   */
  #crowded(network: string): string | null {
    const own = this.#byAddress.get(network)?.size ?? 0;
    if (own >= this.#maxPerAddress) return network;
    if (this.#count < this.#max) return null;
    let largest = { network, size: own };
    for (const [other, { size }] of this.#byAddress)
      if (size > largest.size) largest = { network: other, size };
    const isEven = this.#graceMs === Number.POSITIVE_INFINITY && largest.size <= own + 1;
    return isEven ? network : largest.network;
  }
}

interface CountedConnection {
  readonly sinceMs: number;
  readonly end: () => void;
}

/**
 * The part of the address that identifies a machine: an IPv4 address, or the first 64 bits of an
 * IPv6 address. A machine can use any address in its IPv6 network.
 */
export function machineOf(address: string): string {
  const mapped = /^::ffff:(\d+\.\d+\.\d+\.\d+)$/i.exec(address)?.[1];
  if (mapped !== undefined) return mapped;
  if (!address.includes(':')) return address;
  const [head = '', tail] = address.split('%', 1).join('').split('::');
  const first = head === '' ? [] : head.split(':');
  const last = tail ? tail.split(':') : [];
  const zeros = Array.from({ length: Math.max(0, 8 - first.length - last.length) }, () => '0');
  return [...first, ...zeros, ...last].slice(0, 4).join(':');
}
