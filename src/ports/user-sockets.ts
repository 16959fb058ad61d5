/**
 * The sockets through which users reach an instance: their UDP traffic, and closing connections.
 *
 *  - handover/own-sockets-only: A connection is closed only if it is to one of the instance's ports
 *    in its network namespace, and the instance's process or a descendant has its socket open.
 */
import type { ConnectionActivity } from '../core/model/spec/self-organising.ts';
import type { WatchedInstance } from './latency-probe.ts';

export type InstancePorts = Omit<WatchedInstance, 'id'>;

export interface DatagramWatch {
  /**
   * The addresses that have sent a datagram since the last call. Under heavy traffic this is a
   * sample, but it is never empty.
   */
  takeSenders(): readonly string[];
  close(): void;
}

export interface OwnConnection {
  /** Unique among all connections of the machine. */
  readonly id: number;
  /** The address of the user. */
  readonly address: string;
  /**
   * Closes the connection with a FIN if `isSafe` accepts its current activity. Data that arrives
   * later never reaches the program. Returns false if the connection is still open.
   */
  closeIf(isSafe: (activity: ConnectionActivity) => boolean): boolean;
}

export interface ConnectionFinder {
  /** The open connections of the users whose address `isWanted` accepts. */
  list(isWanted: (address: string) => boolean): readonly OwnConnection[];
  close(): void;
}

/** Both methods throw if this machine does not allow them. */
export interface UserSockets {
  /** Observes the datagrams to these UDP ports, without taking them from the instance. */
  watchDatagrams(ports: InstancePorts): DatagramWatch;
  /** Gives access to the connections to these TCP ports. */
  findConnections(ports: InstancePorts): ConnectionFinder;
}
