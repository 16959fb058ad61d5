/** The sockets through which users reach an instance, as far as a latency probe does not cover. */
import type { WatchedInstance } from './latency-probe.ts';

export type ListeningPorts = Omit<WatchedInstance, 'id'>;

export interface DatagramWatch {
  /**
   * The addresses that have sent a datagram since the last call. Under heavy traffic this is a
   * sample, but it is never empty.
   */
  takeSenders(): readonly string[];
  close(): void;
}

/** Both methods throw if this machine does not allow them. */
export interface UserSockets {
  /** Observes the datagrams to these UDP ports, without taking them from the instance. */
  watchDatagrams(ports: ListeningPorts): DatagramWatch;
}
