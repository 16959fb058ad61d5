/**
 * Measures the TCP connections between instances and their users, without help from the service.
 * The kernel knows the round trip time of each connection.
 *
 *  - latency-probe/report-short-connections: A connection that opens and closes between two reads
 *    is reported once.
 *  - latency-probe/own-ports-only: Only connections to the ports of the instance are reported.
 *  - latency-probe/passive-observation: A probe opens no connection and changes none.
 */
import type { UserConnections, UserRoundTrip } from '../core/model/spec/self-organising.ts';

export type { UserConnections, UserRoundTrip };

export interface WatchedInstance {
  readonly id: string;
  /** A process in the instance's network namespace that belongs to the instance. */
  readonly pid: number;
  /** The TCP ports on which the instance listens, as seen in its network namespace. */
  readonly ports: readonly number[];
}

export interface LatencyProbe {
  /**
   * Starts watching the instance, including its existing connections. Rejects if this machine does
   * not allow it.
   */
  watch(instance: WatchedInstance): Promise<void>;
  /** Stops watching the instance. Does nothing if it is not being watched. */
  unwatch(id: string): Promise<void>;
  /**
   * Reads the instance's user connections. The result is empty if the instance is not being
   * watched. Reading several instances concurrently is cheaper than reading them one by one.
   */
  read(id: string): Promise<UserConnections>;
  close(): Promise<void>;
}
