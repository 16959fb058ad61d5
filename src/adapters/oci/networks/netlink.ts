/** Sends requests to the kernel of a little-endian machine (netlink(7)). */
import { closeSync, readSync, writeSync } from 'node:fs';
import koffi from 'koffi';
import { systemCode } from '../../../io/system-code.ts';
import { kernelError } from './namespaces.ts';

const socket = koffi.load(null).func('int socket(int, int, int)');
const [AF_NETLINK, SOCK_RAW, SOCK_CLOEXEC] = [16, 3, 0o2000000];
const PROTOCOLS = { route: 0, netfilter: 12 };
const [REQUEST_WITH_ACK, NLMSG_ERROR, NLMSG_DONE, NLA_F_NESTED] = [5, 2, 3, 0x8000];
const MODES = { plain: 0, dump: 0x300, create: 0x600 };
const HEADER_BYTES = 16;
/** Headers whose `struct nfgenmsg` names the subsystem of nftables. */
const BATCH_BEGIN = words(20, 0x1_0010, 0, 0, 0x0a00_0000);
const BATCH_END = words(20, 0x1_0011, 2, 0, 0x0a00_0000);
const received = Buffer.alloc(32_768);

export interface NetlinkRequest {
  /** Describes the action in an error. */
  readonly what: string;
  readonly type: number;
  readonly mode?: keyof typeof MODES;
  /** An error code that means that there is nothing to do. */
  readonly ignores?: string;
  /** nftables accepts a change only inside a transaction. */
  readonly isTransaction?: true;
  readonly body: readonly Buffer[];
}

/** Returns the bodies of the responses. The request applies to this thread's network namespace. */
export function askKernel(protocol: keyof typeof PROTOCOLS, request: NetlinkRequest): Buffer[] {
  const { ignores, mode = 'plain', type, what } = request;
  const body = Buffer.concat(request.body);
  const flags = REQUEST_WITH_ACK | MODES[mode];
  const fd: number = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, PROTOCOLS[protocol]);
  if (fd < 0) throw kernelError(what);
  try {
    const header = words(HEADER_BYTES + body.length, type | (flags << 16), 1, 0);
    const parts = request.isTransaction ? [BATCH_BEGIN, header, body, BATCH_END] : [header, body];
    writeSync(fd, Buffer.concat(parts));
    return readResponses(fd, what);
  } catch (error) {
    if (ignores && systemCode(error) === ignores) return [];
    throw error;
  } finally {
    closeSync(fd);
  }
}

function readResponses(fd: number, what: string): Buffer[] {
  const responses: Buffer[] = [];
  for (;;) {
    const end = readSync(fd, received);
    for (let at = 0; at < end; at += aligned(received.readUInt32LE(at))) {
      const body = received.subarray(at + HEADER_BYTES, at + received.readUInt32LE(at));
      const type = received.readUInt16LE(at + 4);
      if (type !== NLMSG_ERROR && type !== NLMSG_DONE) responses.push(Buffer.from(body));
      else if (body.readInt32LE() < 0) throw kernelError(what, -body.readInt32LE());
      else return responses;
    }
  }
}

export function words(...values: readonly number[]): Buffer {
  return Buffer.from(Uint32Array.from(values).buffer);
}

export function attribute(type: number, value: Buffer | string): Buffer {
  const bytes = typeof value === 'string' ? Buffer.from(`${value}\0`) : value;
  const length = 4 + bytes.length;
  return Buffer.concat([words(length | (type << 16)), bytes], aligned(length));
}

export function nested(type: number, ...parts: readonly Buffer[]): Buffer {
  return attribute(type | NLA_F_NESTED, Buffer.concat(parts));
}

/** Follows a path of attribute types through nested attributes. */
export function findAttribute(bytes: Buffer, ...path: readonly number[]): Buffer | undefined {
  const [type, ...rest] = path;
  if (type === undefined) return bytes;
  for (let at = 0; at + 4 <= bytes.length; at += aligned(bytes.readUInt16LE(at)))
    if ((bytes.readUInt16LE(at + 2) & 0x3fff) === type)
      return findAttribute(bytes.subarray(at + 4, at + bytes.readUInt16LE(at)), ...rest);
  return undefined;
}

function aligned(length: number): number {
  return (length + 3) & ~3;
}
