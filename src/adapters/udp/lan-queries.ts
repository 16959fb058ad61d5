/**
 * Sends a query to every host of this machine's LANs, and responds to such queries (ADR 0008).
 *
 *  - discovery/on-link-only: Only a sender on one of this machine's own networks gets a response,
 *    so the port cannot reflect traffic to the Internet.
 *  - discovery/bounded-work: Each side handles a limited number of datagrams a second, and only a
 *    few from each sender, so that one noisy host cannot crowd out the others.
 */
import { type BindOptions, createSocket, type Socket } from 'node:dgram';
import { BlockList, isIPv4 } from 'node:net';
import { sleep } from '../../async/sleep.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { listenError } from '../../core/model/listen-error.ts';
import type { Clock } from '../../ports/clock.ts';
import { DISCOVERY_PORT } from './discovery-port.ts';

/** Every host belongs to these groups without joining them (RFC 1112 and RFC 4291). */
const ALL_HOSTS = { udp4: '224.0.0.1', udp6: 'ff02::1' } as const;
const RESPONSE_WINDOW_MS = 1_000;

export type UdpFamily = keyof typeof ALL_HOSTS;

/** One address of this machine. */
export interface LanAddress {
  readonly device: string;
  readonly address: string;
  readonly prefixLength: number;
}

/** Resolves to the responses that arrive within a second. A LAN that fails is skipped. */
export async function queryLans(
  clock: Clock,
  lans: readonly LanAddress[],
  query: Buffer,
): Promise<Buffer[]> {
  const budget = new DatagramBudget(clock);
  const responses: Buffer[] = [];
  const queryLan = async ({ address, device }: LanAddress): Promise<void> => {
    const family = isIPv4(address) ? 'udp4' : 'udp6';
    const socket = await bind(family, family === 'udp4' ? { address } : {});
    try {
      socket.on('message', (datagram, sender) => {
        if (budget.admits(sender.address)) responses.push(datagram);
      });
      socket.setMulticastInterface(family === 'udp4' ? address : `::%${device}`);
      socket.send(query, DISCOVERY_PORT, ALL_HOSTS[family]);
      await sleep(clock, RESPONSE_WINDOW_MS);
      // Timers run before I/O, so after a stall of this process, first read what has arrived.
      await new Promise((resolve) => setImmediate(resolve));
    } finally {
      socket.close();
    }
  };
  // With IPv6, all addresses of a device share one LAN.
  const distinct = new Map(
    lans.map((lan) => [isIPv4(lan.address) ? lan.address : lan.device, lan]),
  );
  await Promise.allSettled([...distinct.values()].map(queryLan));
  return responses;
}

export interface LanResponderComponents {
  readonly clock: Clock;
  /** The current addresses at which this machine can be reached. */
  readonly lans: () => readonly LanAddress[];
  /** `ownAddress` is on the sender's LAN. Returns null to ignore the query. */
  readonly respond: (query: Buffer, ownAddress: string) => Buffer | null;
}

/** Resolves to a function that closes the port. Rejects with a `CodedError`. */
export async function respondOnLans(
  { clock, lans, respond }: LanResponderComponents,
  family: UdpFamily,
): Promise<() => void> {
  // A socket that is bound to the group gets no unicast. An IPv6 group would need a fixed device.
  const address = family === 'udp4' ? ALL_HOSTS.udp4 : '::';
  const socket = await bind(family, { address, port: DISCOVERY_PORT }).catch((error: Error) => {
    throw listenError(`cannot listen on UDP port ${DISCOVERY_PORT}`, error);
  });
  const budget = new DatagramBudget(clock);
  socket.on('message', (query, sender) => {
    // `send` throws for port 0, which only a forged datagram has.
    if (sender.port === 0 || !budget.admits(sender.address)) return;
    const own = findAddressFacing(sender.address, lans());
    const response = own === undefined ? null : respond(query, own);
    if (response) socket.send(response, sender.port, sender.address);
  });
  return () => void socket.close();
}

/** This machine's address on the sender's LAN, if there is one (discovery/on-link-only). */
export function findAddressFacing(sender: string, lans: readonly LanAddress[]): string | undefined {
  if (!isIPv4(sender)) {
    // Only a link-local address has a device. Linux lists temporary addresses first.
    const [, device] = sender.split('%');
    return lans.findLast((lan) => lan.device === device && !isIPv4(lan.address))?.address;
  }
  return lans.find(({ address, prefixLength }) => {
    if (!isIPv4(address)) return false;
    const network = new BlockList();
    network.addSubnet(address, prefixLength);
    return network.check(sender);
  })?.address;
}

/** Counts the datagrams of the current second (discovery/bounded-work). */
export class DatagramBudget {
  readonly #clock: Clock;
  readonly #countsBySender = new Map<string, number>();
  #count = 0;
  #startMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#startMs = clock.elapsedMs();
  }

  admits(sender: string): boolean {
    if (this.#clock.elapsedMs() - this.#startMs >= RESPONSE_WINDOW_MS) {
      this.#startMs = this.#clock.elapsedMs();
      this.#countsBySender.clear();
      this.#count = 0;
    }
    const count = this.#countsBySender.get(sender) ?? 0;
    if (count >= limits.discoveryDatagramsPerSender || this.#count >= limits.discoveryDatagrams)
      return false;
    this.#countsBySender.set(sender, count + 1);
    this.#count += 1;
    return true;
  }
}

async function bind(type: UdpFamily, options: BindOptions): Promise<Socket> {
  // Several orchestrators on one machine share the port, and each receives every query.
  const reuseAddr = options.port !== undefined;
  const socket = createSocket({ type, reuseAddr, ipv6Only: type === 'udp6' });
  try {
    // The listener stays, so that a later failure to send is ignored like a lost datagram.
    await new Promise<void>((resolve, reject) => socket.on('error', reject).bind(options, resolve));
    return socket;
  } catch (error) {
    socket.close();
    throw error;
  }
}
