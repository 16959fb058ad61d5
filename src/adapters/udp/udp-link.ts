/** Sealed datagrams over UDP. */
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import { isIPv4 } from 'node:net';
import { assert } from '../../core/base/assert.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { listenError } from '../../core/model/listen-error.ts';
import type { MemberList } from '../../core/swim/member-list.ts';
import type { DatagramLink, DatagramListener, GossipKey } from '../../ports/datagram.ts';
import { DatagramSeal } from './datagram-seal.ts';

export interface UdpLinkComponents {
  /**
   * Called when a datagram is refused. Unauthenticated senders can trigger this any number of
   * times.
   */
  readonly onProblem: (problem: string, address: string) => void;
}

export interface UdpLinkInit {
  /** The name of this member. */
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export class UdpLink implements DatagramLink {
  readonly #components: UdpLinkComponents;
  readonly #init: UdpLinkInit;
  readonly #seal: DatagramSeal;
  #members: MemberList | null = null;
  #socket: Socket | null = null;

  constructor(components: UdpLinkComponents, init: UdpLinkInit) {
    this.#components = components;
    this.#init = init;
    this.#seal = new DatagramSeal(init.name);
  }

  async open(listener: DatagramListener): Promise<void> {
    const { host, port } = this.#init;
    const socket = createSocket(this.#isIpv6 ? 'udp6' : 'udp4');
    try {
      await new Promise<void>((resolve, reject) => {
        socket.once('error', reject);
        socket.bind({ address: host, port }, resolve);
      });
    } catch (error) {
      socket.close();
      throw listenError(`cannot gossip on ${host}:${port} over UDP`, error as Error);
    }
    socket.on('error', () => undefined); // a member has closed its port
    socket.on('message', (datagram, sender) => this.#received(datagram, sender, listener));
    this.#socket = socket;
  }

  setMembers(members: MemberList): void {
    this.#members = members;
    this.#seal.setMembers(members);
  }

  setKeys(keys: readonly GossipKey[]): void {
    this.#seal.setKeys(keys);
  }

  /**
   * Sends a datagram to a member, always at its address in the member list
   * (datagram/no-reflection).
   */
  send(to: string, content: Uint8Array): void {
    assert(content.length <= limits.datagramContentBytes, `a datagram of ${content.length} bytes`);
    const [, host = '', port] =
      /^\[?(.+?)\]?:(\d+)$/.exec(this.#members?.addressOf(to) ?? '') ?? [];
    // Members choose their own addresses, and `send` throws for a port that does not exist.
    const isPort = Number(port) >= 1 && Number(port) <= 65_535;
    const datagram = isPort ? this.#seal.seal(to, content) : null;
    if (datagram === null) return;
    // A socket for IPv6 reaches IPv4 addresses in this form (RFC 4291, section 2.5.5.2).
    const address = this.#isIpv6 && isIPv4(host) ? `::ffff:${host}` : host;
    this.#socket?.send(datagram, Number(port), address, () => undefined);
  }

  async close(): Promise<void> {
    const socket = this.#socket;
    this.#socket = null;
    socket?.removeAllListeners('message');
    // Wait one turn of the event loop, so that pending datagrams are sent before the socket closes.
    await new Promise((resolve) => setImmediate(resolve));
    await new Promise<void>((resolve) => (socket ? socket.close(resolve) : resolve()));
  }

  get #isIpv6(): boolean {
    return this.#init.host.includes(':');
  }

  #received(datagram: Buffer, { address }: RemoteInfo, listener: DatagramListener): void {
    if (this.#socket === null) return;
    const opened = this.#seal.open(datagram);
    if (typeof opened === 'string') this.#components.onProblem(opened, address);
    else listener.received(opened.from, opened.content);
  }
}
