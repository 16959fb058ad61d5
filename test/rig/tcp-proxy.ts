/** A proxy in front of a TCP server, which a test can interrupt. Loopback, free port. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

export class TcpProxy {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  readonly #silenced = new WeakSet<Socket>();
  /**
   * Of each connection whose answers are heard, the end that has dialled and the one that was
   * dialled.
   */
  readonly #pairs = new Map<Socket, Socket>();
  readonly #targetPort: () => number;
  #state: 'whole' | 'stalled' | 'refusing' = 'whole';
  /** Taken while stalled: connected to the other side once the wire is whole again. */
  readonly #waiting = new Set<Socket>();
  readonly port: number;
  /** Through it since the start, both directions, TLS and all. */
  bytes = 0;
  /** Of all connections and both directions together. Null: no limit. */
  bytesPerSecond: number | null = null;
  #busyUntilMs = 0;

  private constructor(server: Server, targetPort: () => number) {
    this.#server = server;
    this.#targetPort = targetPort;
    this.port = (server.address() as AddressInfo).port;
    server.on('connection', (near) => {
      if (this.#state === 'refusing') near.resetAndDestroy();
      else if (this.#state === 'stalled') {
        this.#waiting.add(near);
        near.on('error', () => undefined).on('close', () => this.#waiting.delete(near));
      } else this.#join(near);
    });
  }

  static async open(targetPort: () => number): Promise<TcpProxy> {
    const server = createServer();
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return new TcpProxy(server, targetPort);
  }

  #join(near: Socket): void {
    const far = connect(this.#targetPort(), '127.0.0.1');
    this.#pairs.set(near, far);
    near.once('close', () => this.#pairs.delete(near));
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(from);
      from.setNoDelay();
      from.on('data', (chunk) => {
        this.bytes += chunk.length;
        this.#throttle(from, chunk.length);
      });
      from.pipe(to);
      from.on('error', () => undefined);
      from.on('close', () => {
        this.#sockets.delete(from);
        if (!this.#silenced.has(from)) to.destroy();
      });
    }
  }

  /** The sender waits until the link has carried these bytes, and all before them. */
  #throttle(from: Socket, bytes: number): void {
    if (this.bytesPerSecond === null) return;
    const nowMs = performance.now();
    this.#busyUntilMs = Math.max(this.#busyUntilMs, nowMs) + (bytes / this.bytesPerSecond) * 1_000;
    from.pause();
    setTimeout(() => from.resume(), this.#busyUntilMs - nowMs);
  }

  /**
   * Passes requests on, and ends each connection instead of passing on the first answer. New
   * connections work.
   */
  loseAnswers(): void {
    for (const [near, far] of this.#pairs) {
      far.unpipe(near);
      far.once('data', () => near.resetAndDestroy()).resume();
    }
    this.#pairs.clear();
  }

  /** Resets all connections; new ones work. */
  cut(): void {
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }

  /** Drops all data of the open connections, without closing them; new ones work. */
  silence(): void {
    for (const socket of this.#sockets) {
      this.#silenced.add(socket);
      socket.unpipe();
      socket.removeAllListeners('data').resume();
    }
  }

  /**
   * Delays all data of the open connections until `release`, as a very slow link or reader does.
   */
  hold(): void {
    for (const socket of this.#sockets) socket.pause();
  }

  release(): void {
    for (const socket of this.#sockets) socket.resume();
  }

  /** Connections that were taken while it was stalled. */
  get waiting(): number {
    return this.#waiting.size;
  }

  /** Connections that pass through it now. */
  get open(): number {
    return this.#sockets.size / 2;
  }

  /**
   * Drops all data until `heal`, on new connections as well, as a link that loses every packet.
   */
  stall(): void {
    this.#state = 'stalled';
    this.silence();
  }

  /** Resets all connections until `heal`, new ones as well. */
  refuse(): void {
    this.#state = 'refusing';
    this.cut();
    for (const socket of this.#waiting) socket.resetAndDestroy();
  }

  /** New connections work again. Those that were open while it stalled have lost data, and end. */
  heal(): void {
    if (this.#state === 'stalled') this.cut();
    this.#state = 'whole';
    for (const socket of this.#waiting) this.#join(socket);
    this.#waiting.clear();
  }

  async close(): Promise<void> {
    this.#server.close();
    for (const socket of [...this.#sockets, ...this.#waiting]) socket.destroy();
    await once(this.#server, 'close');
  }
}
