/** Reads the output of `ss -tinHO`. */

export interface Connection {
  /** The local port. */
  readonly port: number;
  /** The user's address. */
  readonly address: string;
  /** Distinguishes this connection from other open ones. */
  readonly id: string;
  /** The round-trip time, or undefined until it has been measured. */
  readonly latencyMs: number | undefined;
  /** Whenever this grows, the round trip has been measured again. */
  readonly bytesAcknowledged: number;
}

/**
 * `[STATE] RECEIVED SENT LOCAL:PORT PEER:PORT DETAILS`. An IPv6 address is in brackets and may have
 * a zone. An IPv4-mapped IPv6 address counts as IPv4. One expression matches many lines, because
 * splitting them into strings would take several times as long.
 */
const LINES =
  /^(?:[A-Z][\w-]* +)?\d+ +\d+ +\S+:(\d+) +\[?(?:::ffff:(?=\d+\.))?([^\s\]%]+)(?:[\]%]\S*)?:(\d+)\s(?:.*? rtt:([\d.e+-]+)\/)?(?:.*? bytes_acked:(\d+))?/gm;

/**
 * Parses the connections in the output of `ss`. Skips other lines, such as those for listening
 * sockets.
 */
export function readConnections(text: string): readonly Connection[] {
  return Array.from(text.matchAll(LINES), ([, port, peer = '', peerPort, latency, bytes = '0']) => {
    const id = `${peer} ${peerPort} ${port}`;
    return {
      port: Number(port),
      // Slice `id` rather than the input, because a slice of the input would keep all of it in
      // memory.
      address: id.slice(0, peer.length),
      id,
      latencyMs: latency === undefined ? undefined : Number(latency),
      bytesAcknowledged: Number(bytes),
    };
  });
}
