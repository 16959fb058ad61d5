/**
 * Asks the kernel for the open connections to a port (sock_diag(7)). The eBPF program does not see
 * connections that were opened before it was loaded.
 */
import { cookieAt, type DiagnosisSocket, receiveMessage, sendMessage } from './kernel.ts';
import { userAddress } from './user-address.ts';

const TCPDIAG_GETSOCK = 18; // For IPv4 and IPv6 at once.
const REQUEST_AND_DUMP = 0x301;
const NLMSG_ERROR = 2;
const NLMSG_DONE = 3;
const HEADER_BYTES = 16;
const REQUEST_BYTES = HEADER_BYTES + 60;
/** `struct inet_diag_msg`, before its attributes. */
const CONNECTION_BYTES = 72;
const INET_DIAG_INFO = 2;
const ESTABLISHED = 1;
const RECEIVE_BYTES = 64 * 1024;

export interface OpenConnection {
  /** The same cookie as in the eBPF program's map. */
  readonly cookie: number;
  readonly address: string;
  readonly inode: number;
  readonly roundTripUs: number;
  /** Whenever this grows, the round trip has been measured again. */
  readonly bytesAcknowledged: number;
}

export function listConnections(socket: DiagnosisSocket, port: number): readonly OpenConnection[] {
  sendMessage(socket, requestFor(port));
  const found: OpenConnection[] = [];
  const buffer = Buffer.allocUnsafe(RECEIVE_BYTES);
  for (;;) {
    const received = receiveMessage(socket, buffer);
    for (let at = 0; at + HEADER_BYTES <= received.length;) {
      const length = received.readUInt32LE(at);
      const type = received.readUInt16LE(at + 4);
      if (type === NLMSG_DONE) return found;
      if (type === NLMSG_ERROR) throw new Error('the kernel does not support listing connections');
      found.push(connectionIn(received.subarray(at + HEADER_BYTES, at + length)));
      at += aligned(length);
    }
  }
}

function requestFor(port: number): Buffer {
  const request = Buffer.alloc(REQUEST_BYTES);
  request.writeUInt32LE(REQUEST_BYTES, 0);
  request.writeUInt16LE(TCPDIAG_GETSOCK, 4);
  request.writeUInt16LE(REQUEST_AND_DUMP, 6);
  request.writeUInt8(1 << (INET_DIAG_INFO - 1), HEADER_BYTES + 3);
  request.writeUInt16BE(port, HEADER_BYTES + 4);
  request.writeUInt32LE(1 << ESTABLISHED, HEADER_BYTES + 52);
  return request;
}

function connectionIn(message: Buffer): OpenConnection {
  let roundTripUs = 0;
  let bytesAcknowledged = 0;
  for (let at = CONNECTION_BYTES; at + 4 <= message.length;) {
    const length = message.readUInt16LE(at);
    if (message.readUInt16LE(at + 2) === INET_DIAG_INFO) {
      // Offsets in `struct tcp_info`, after the four bytes of the attribute's head.
      roundTripUs = message.readUInt32LE(at + 4 + 68);
      bytesAcknowledged = Number(message.readBigUInt64LE(at + 4 + 120));
    }
    at += Math.max(4, aligned(length));
  }
  return {
    cookie: cookieAt(message, 44),
    address: userAddress(message.readUInt8(0), message, 24),
    inode: message.readUInt32LE(68),
    roundTripUs,
    bytesAcknowledged,
  };
}

function aligned(length: number): number {
  return (length + 3) & ~3;
}
