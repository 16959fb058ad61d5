/** The round trip of one TCP connection of this process, as the kernel has measured it (tcp(7)). */
import koffi from 'koffi';

const getsockopt = koffi.load(null).func('int getsockopt(int, int, int, void *, void *)');

const IPPROTO_TCP = 6;
const TCP_INFO = 11;
/** The offset of `tcpi_rtt` in `struct tcp_info`. The value is in microseconds. */
const ROUND_TRIP_AT = 68;

/** `socket`: a `Socket` of `node:net`. Returns null if the socket is closed. */
export function readRoundTripMs(socket: object): number | null {
  // Node.js has no public API for the file descriptor.
  const file = (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
  const info = Buffer.alloc(ROUND_TRIP_AT + 4);
  if (getsockopt(file, IPPROTO_TCP, TCP_INFO, info, Uint32Array.of(info.length)) !== 0) return null;
  return info.readUInt32LE(ROUND_TRIP_AT) / 1_000;
}
