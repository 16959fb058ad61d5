/** The round trip of one TCP connection of this process, as the kernel has measured it (tcp(7)). */
import koffi from 'koffi';
import { descriptorOf } from '../../io/internals/descriptor.ts';

const getsockopt = koffi.load(null).func('int getsockopt(int, int, int, void *, void *)');

const IPPROTO_TCP = 6;
const TCP_INFO = 11;
/** The offset of `tcpi_rtt` in `struct tcp_info`. The value is in microseconds. */
const ROUND_TRIP_AT = 68;

/** `socket`: a `Socket` of `node:net`. Returns null if the socket is closed. */
export function readRoundTripMs(socket: object): number | null {
  const file = descriptorOf(socket);
  const info = Buffer.alloc(ROUND_TRIP_AT + 4);
  if (getsockopt(file, IPPROTO_TCP, TCP_INFO, info, Uint32Array.of(info.length)) !== 0) return null;
  return info.readUInt32LE(ROUND_TRIP_AT) / 1_000;
}
