/**
 * A DNS server for one zone, on UDP and TCP.
 *
 * Queries come from unauthenticated clients, with any content and possibly a spoofed source
 * address. UDP responses are therefore short and rate-limited per network. Above the limit, a
 * network gets its own query back, marked as truncated, so that it retries over TCP, where the
 * source cannot be spoofed. That serves real resolvers and amplifies nothing.
 */

import { createSocket, type RemoteInfo, type Socket as UdpSocket } from 'node:dgram';
import { createServer, type Server, type Socket } from 'node:net';
import { shareConnections } from '../../async/share-connections.ts';
import { remember } from '../../core/base/collections/remember.ts';
import { machineOf } from '../../core/base/fair-limit.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { networkOf } from '../../core/base/networks.ts';
import { TokenBucket } from '../../core/base/token-bucket.ts';
import { listenError } from '../../core/model/listen-error.ts';
import type { Clock } from '../../ports/clock.ts';
import { emptyResponse } from './records.ts';
import {
  type DnsQuery,
  type DnsResponse,
  readQuery,
  truncatedResponse,
  writeResponse,
} from './wire.ts';
import type { DnsZone } from './zone.ts';

export interface DnsServerComponents {
  readonly clock: Clock;
  readonly zone: Pick<DnsZone, 'answer'>;
  /** Called when a query could not be answered or a connection was refused. */
  readonly onProblem: (problem: string, address: string) => void;
}

export interface DnsServerInit {
  readonly host: string;
  readonly port: number;
}

export class DnsServer {
  readonly #components: DnsServerComponents;
  readonly #init: DnsServerInit;
  readonly #udp: UdpSocket;
  readonly #tcp: Server;
  readonly #connections = new Set<Socket>();
  readonly #admit = shareConnections(limits.dnsConnections, limits.dnsConnectionsPerAddress);
  readonly #datagrams = new NetworkRates();
  readonly #truncations = new NetworkRates();
  /**
   * Limited per address, which cannot be spoofed over TCP, so that a client does not block its
   * neighbours.
   */
  readonly #messages = new NetworkRates(machineOf);
  /** A separate limit, so that spoofed datagrams cannot block responses over TCP. */
  readonly #allDatagrams: TokenBucket;
  readonly #allMessages: TokenBucket;
  #waiting = 0;
  #isClosed = false;

  constructor(components: DnsServerComponents, init: DnsServerInit) {
    this.#components = components;
    this.#init = init;
    const total = {
      burst: limits.dnsQueries,
      oneEachMs: limits.dnsQueryMs,
      nowMs: components.clock.elapsedMs(),
    };
    this.#allDatagrams = new TokenBucket(total);
    this.#allMessages = new TokenBucket(total);
    this.#udp = createSocket(init.host.includes(':') ? 'udp6' : 'udp4', (bytes, sender) =>
      this.#datagramReceived(bytes, sender),
    );
    this.#tcp = createServer({ allowHalfOpen: true }, (socket) => this.#accept(socket));
  }

  /** Resolves with the port. Rejects with a `CodedError`. */
  async open(): Promise<number> {
    const { host, port: wanted } = this.#init;
    const ignore = () => undefined;
    try {
      await listening(this.#tcp, () => this.#tcp.listen({ host, port: wanted }));
      const address = this.#tcp.address();
      const port = typeof address === 'object' && address ? address.port : wanted;
      await listening(this.#udp, () => this.#udp.bind({ address: host, port }));
      this.#tcp.on('error', ignore); // a connection ended before it was accepted
      this.#udp.on('error', ignore); // a client has closed its port
      return port;
    } catch (error) {
      await this.close();
      throw listenError(`cannot serve DNS on ${host}:${wanted}`, error as Error);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const socket of this.#connections) socket.destroy();
    await Promise.all([
      new Promise<void>((resolve) => this.#tcp.close(() => resolve())),
      new Promise<void>((resolve) => this.#udp.close(() => resolve())),
    ]);
  }

  #datagramReceived(bytes: Buffer, { address, port }: RemoteInfo): void {
    // Anyone can send from port 0, but sending to it throws.
    if (port === 0) return;
    const nowMs = this.#components.clock.elapsedMs();
    const isAllowed = this.#datagrams.take(address, nowMs);
    // Check the per-network limits before the global one, so that a single network cannot exhaust
    // the global limit.
    if (!isAllowed && !this.#truncations.take(address, nowMs)) return;
    if (!this.#allDatagrams.take(nowMs)) return;
    const send = (answer: Buffer | null) => {
      // Check that the socket is still open: a response can wait several seconds for an instance,
      // and sending on a closed socket throws.
      if (answer && !this.#isClosed) this.#udp.send(answer, port, address, () => undefined);
    };
    if (isAllowed) {
      this.#answer(bytes, address, { isDatagram: true }).then(send, (error: unknown) =>
        this.#components.onProblem(String(error), address),
      );
      return;
    }
    this.#components.onProblem('too many DNS queries from this network', address);
    send(truncatedResponse(bytes));
  }

  /** Builds the response to a query. Returns null if no response should be sent. */
  async #answer(
    bytes: Buffer,
    sender: string,
    options: { readonly isDatagram: boolean },
  ): Promise<Buffer | null> {
    const read = readQuery(bytes);
    if (!read.ok) return read.error;
    if (this.#waiting >= limits.dnsWaiting) return null;
    this.#waiting += 1;
    try {
      return writeResponse(read.value, await this.#answerOf(read.value, sender), options);
    } finally {
      this.#waiting -= 1;
    }
  }

  async #answerOf({ question, edns }: DnsQuery, sender: string): Promise<DnsResponse> {
    if (edns && edns.version !== 0) return emptyResponse('BADVERS');
    try {
      return await this.#components.zone.answer(question, edns?.subnet?.address || sender);
    } catch (error) {
      this.#components.onProblem(`cannot answer a DNS query: ${String(error)}`, sender);
      return emptyResponse('SERVFAIL');
    }
  }

  #accept(socket: Socket): void {
    const { remoteAddress: address = '' } = socket;
    socket.on('error', () => socket.destroy());
    if (!this.#admit(socket)) {
      this.#components.onProblem('too many DNS connections', address);
      socket.destroy();
      return;
    }
    this.#connections.add(socket);
    const cancelTimer = this.#components.clock.startTimer(limits.dnsConnectionMs, () =>
      socket.destroy(),
    );
    socket.once('close', () => {
      cancelTimer();
      this.#connections.delete(socket);
    });
    this.#serve(socket, address).then(
      () => socket.end(),
      () => socket.destroy(),
    );
  }

  /** Serves queries one at a time. Disconnects a client that reads its responses too slowly. */
  async #serve(socket: Socket, address: string): Promise<void> {
    for await (const message of messagesOf(socket)) {
      const nowMs = this.#components.clock.elapsedMs();
      if (!this.#messages.take(address, nowMs) || !this.#allMessages.take(nowMs)) return;
      const answer = await this.#answer(message, address, { isDatagram: false });
      if (answer === null) return;
      const length = Buffer.alloc(2);
      length.writeUInt16BE(answer.length);
      socket.write(Buffer.concat([length, answer]));
      if (socket.writableNeedDrain) return;
    }
  }
}

/**
 * Splits a TCP stream into DNS messages, each of which is prefixed with its length (RFC 1035,
 * section 4.2.2). Stops at the first message that exceeds the size limit.
 */
async function* messagesOf(socket: Socket): AsyncGenerator<Buffer> {
  let rest = Buffer.alloc(0);
  // Keep the socket open, or a client that half-closes the connection would get no response.
  const chunks: AsyncIterable<Buffer> = socket.iterator({ destroyOnReturn: false });
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk]);
    while (rest.length >= 2) {
      const end = 2 + rest.readUInt16BE(0);
      if (end > 2 + limits.dnsQueryBytes) return;
      if (rest.length < end) break;
      yield rest.subarray(2, end);
      rest = rest.subarray(end);
    }
  }
}

function listening(server: Server | UdpSocket, open: () => void): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.once('listening', () => {
      server.off('error', reject);
      resolve();
    });
    open();
  });
}

/** A rate limit per network. Only the most recently seen networks are tracked. */
class NetworkRates {
  readonly #buckets = new Map<string, TokenBucket>();
  readonly #groupOf: (address: string) => string | null;

  /** `groupOf` maps an address to its group. Addresses in the same group share one limit. */
  constructor(groupOf = networkOf) {
    this.#groupOf = groupOf;
  }

  /** Whether the limit allows one more event from this address now. */
  take(address: string, nowMs: number): boolean {
    const network = this.#groupOf(address) ?? address;
    const bucket =
      this.#buckets.get(network) ??
      new TokenBucket({
        burst: limits.dnsQueriesPerNetwork,
        oneEachMs: limits.dnsQueryPerNetworkMs,
        nowMs,
      });
    remember(this.#buckets, network, bucket, limits.dnsNetworks);
    return bucket.take(nowMs);
  }
}
