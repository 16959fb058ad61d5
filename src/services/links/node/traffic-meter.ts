/** Counts the bytes of the connections that children have opened to this replica. */
import { TUNNEL_PATH } from '../../../core/model/messages/connections.ts';
import type { TrafficPurpose } from '../../../core/model/views/link-traffic.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { TrafficCount } from '../core/traffic-ledger.ts';

/** How far the counts that users see can lag behind. */
const COUNT_MS = 15_000;

const PURPOSES: readonly (readonly [pathPrefix: string, TrafficPurpose])[] = [
  ['/mqtt', 'control'],
  ['/v1/children/blobs/', 'downloads'],
  ['/v1/children/backups', 'backups'],
  [TUNNEL_PATH, 'connections'],
  ['/v1/streams/', 'streams'],
];

/** A TCP socket. Its counters remain readable after it has closed. */
export interface CountedSocket {
  readonly bytesRead: number;
  readonly bytesWritten: number;
  readonly destroyed: boolean;
}

export interface TrafficMeterComponents {
  readonly clock: Clock;
  readonly onCounted: (counts: readonly TrafficCount[]) => void;
}

export class TrafficMeter {
  readonly #components: TrafficMeterComponents;
  /** Each connection, with the bytes that have been reported for it. */
  readonly #connections = new Map<CountedSocket, TrafficCount>();
  #cancelTimer: (() => void) | null = null;
  #isStopped = false;

  constructor(components: TrafficMeterComponents) {
    this.#components = components;
  }

  /** `path` is that of the connection's first request, which determines its purpose. */
  add(child: string, path: string, socket: CountedSocket): void {
    const [, purpose = 'other'] = PURPOSES.find(([prefix]) => path.startsWith(prefix)) ?? [];
    this.#connections.set(socket, { child, purpose, bytes: 0 });
    this.#countLater();
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelTimer?.();
  }

  #countLater(): void {
    if (this.#isStopped || this.#connections.size === 0) return;
    this.#cancelTimer ??= this.#components.clock.startTimer(COUNT_MS, () => this.#count());
  }

  #count(): void {
    const counts: TrafficCount[] = [];
    for (const [socket, { bytes: before, child, purpose }] of this.#connections) {
      const bytes = socket.bytesRead + socket.bytesWritten;
      if (bytes > before) counts.push({ child, purpose, bytes: bytes - before });
      if (socket.destroyed) this.#connections.delete(socket);
      else if (bytes > before) this.#connections.set(socket, { child, purpose, bytes });
    }
    this.#cancelTimer = null;
    this.#countLater();
    if (counts.length > 0) this.#components.onCounted(counts);
  }
}
