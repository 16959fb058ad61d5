/** The connection limit for every listener that other machines can reach. */
import { FairLimit } from '../core/base/fair-limit.ts';

interface SharedConnection {
  readonly remoteAddress?: string | undefined;
  destroy(): unknown;
  once(event: 'close', listener: () => void): unknown;
}

/**
 * Returns a function that counts a new connection until it closes, or returns false if the caller
 * must refuse it. By default one address, such as a load balancer, may have all `max` connections
 * while no other address needs one.
 */
export function shareConnections(
  max: number,
  maxPerAddress = max,
): (connection: SharedConnection) => boolean {
  const limit = new FairLimit(max, maxPerAddress, Number.POSITIVE_INFINITY);
  let count = 0;
  return (connection) => {
    const { remoteAddress: address = 'unknown' } = connection;
    // Identify connections by a counter. The client's port is not unique, because a client can use
    // the same port to connect to several addresses of this machine.
    const id = count++;
    if (!limit.admit(address, id, 0, () => connection.destroy())) return false;
    connection.once('close', () => limit.release(address, id));
    return true;
  };
}
