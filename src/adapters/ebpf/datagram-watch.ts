/**
 * Finds the senders of UDP datagrams with a packet socket (packet(7)). The kernel keeps no state
 * for the peers of a UDP socket, so only the traffic shows them.
 */
import { closeSync } from 'node:fs';
import { addressText } from '../../core/base/networks.ts';
import type { DatagramWatch, InstancePorts } from '../../ports/user-sockets.ts';
import { openPacketSocket, receiveWaiting } from './kernel.ts';

/** Enough for the source address of both IP versions. The payload never leaves the kernel. */
const COPIED_BYTES = 24;
/** The kernel drops further copies until the next read, so a flood costs no more than this. */
const QUEUE_BYTES = 128 * 1024;
const PACKETS_PER_READ = 512;

const [LOAD_BYTE, LOAD_HALF, LOAD_HALF_AFTER_X, LOAD_HEADER_LENGTH] = [0x30, 0x28, 0x48, 0xb1];
const [JUMP, JUMP_IF_EQUAL, JUMP_IF_SET, RETURN] = [0x05, 0x15, 0x45, 0x06];
/** `SKF_AD_PROTOCOL` and `SKF_AD_PKTTYPE`: offsets that load metadata instead of packet bytes. */
const [PROTOCOL, PACKET_TYPE] = [0xffff_f000, 0xffff_f004];
const [FOR_THIS_HOST, IPV4, IPV6, UDP, LATER_FRAGMENT] = [0, 0x0800, 0x86dd, 17, 0x1fff];

/** A classic BPF instruction. A jump skips `ifTrue` or `ifFalse` instructions. */
type FilterStep = readonly [code: number, value: number, ifTrue?: number, ifFalse?: number];

export function watchDatagrams({ pid, ports }: InstancePorts): DatagramWatch {
  const fd = openPacketSocket(pid, filterFor(ports), QUEUE_BYTES);
  const header = Buffer.alloc(COPIED_BYTES);
  return {
    takeSenders() {
      const senders = new Set<string>();
      for (let count = 0; count < PACKETS_PER_READ && receiveWaiting(fd, header); count += 1) {
        const isIpv4 = header.readUInt8(0) >> 4 === 4;
        senders.add(addressText(isIpv4 ? header.subarray(12, 16) : header.subarray(8, 24)));
      }
      return [...senders];
    },
    close: () => closeSync(fd),
  };
}

function filterFor(ports: readonly number[]): Buffer {
  const drop: FilterStep = [RETURN, 0];
  const require = (value: number): FilterStep[] => [[JUMP_IF_EQUAL, value, 1, 0], drop];
  const ipv6: FilterStep[] = [...require(IPV6), [LOAD_BYTE, 6], ...require(UDP), [LOAD_HALF, 42]];
  const ipv4: FilterStep[] = [
    [LOAD_BYTE, 9],
    ...require(UDP),
    [LOAD_HALF, 6],
    [JUMP_IF_SET, LATER_FRAGMENT, 0, 1],
    drop,
    [LOAD_HEADER_LENGTH, 0],
    [LOAD_HALF_AFTER_X, 2],
    [JUMP, ipv6.length],
  ];
  const steps: FilterStep[] = [
    [LOAD_BYTE, PACKET_TYPE],
    ...require(FOR_THIS_HOST),
    [LOAD_HALF, PROTOCOL],
    [JUMP_IF_EQUAL, IPV4, 0, ipv4.length],
    ...ipv4,
    ...ipv6,
    ...ports.flatMap((port): FilterStep[] => [
      [JUMP_IF_EQUAL, port, 0, 1],
      [RETURN, COPIED_BYTES],
    ]),
    drop,
  ];
  const filter = Buffer.alloc(steps.length * 8);
  for (const [at, [code, value, ifTrue = 0, ifFalse = 0]] of steps.entries()) {
    filter.writeUInt16LE(code, at * 8);
    filter.writeUInt8(ifTrue, at * 8 + 2);
    filter.writeUInt8(ifFalse, at * 8 + 3);
    filter.writeUInt32LE(value, at * 8 + 4);
  }
  return filter;
}
