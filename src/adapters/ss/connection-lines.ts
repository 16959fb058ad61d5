/** Reads the output of `ss -tinHO`. */

export interface Connection {
  /** The port of this machine. */
  readonly port: number;
  /** The user's address. */
  readonly address: string;
  /** Distinguishes it from other open connections. */
  readonly id: string;
  /** undefined: not measured yet. */
  readonly latencyMs: number | undefined;
  /** The round trip is measured again each time that this has grown. */
  readonly bytesAcknowledged: number;
}

/**
 * `[STATE] RECEIVED SENT LOCAL:PORT PEER:PORT DETAILS`. An IPv6 address stands in brackets, and may
 * have a zone. An IPv4 address in an IPv6 one counts as IPv4. One expression reads many lines,
 * because a string for each line would take several times as long.
 */
const LINES =
  /^(?:[A-Z][\w-]* +)?\d+ +\d+ +\S+:(\d+) +\[?(?:::ffff:(?=\d+\.))?([^\s\]%]+)(?:[\]%]\S*)?:(\d+)\s(?:.*? rtt:([\d.e+-]+)\/)?(?:.*? bytes_acked:(\d+))?/gm;

/** Other lines, for example of sockets that have listened, are left out. */
export function readConnections(text: string): readonly Connection[] {
  return Array.from(text.matchAll(LINES), ([, port, peer = '', peerPort, latency, bytes = '0']) => {
    const id = `${peer} ${peerPort} ${port}`;
    return {
      port: Number(port),
      // A part of the text would keep all of it in memory.
      address: id.slice(0, peer.length),
      id,
      latencyMs: latency === undefined ? undefined : Number(latency),
      bytesAcknowledged: Number(bytes),
    };
  });
}
