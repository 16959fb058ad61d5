/** Finds out which ports of the node are free. */
import type { PortSpec } from '../core/model/spec/service.ts';

/** A port that Tendril itself listens on, now or later. */
export interface ReservedPort {
  readonly protocol: PortSpec['protocol'];
  readonly port: number;
  /** Set if Tendril listens on only one address, and that is not loopback. */
  readonly address?: string | undefined;
  /** Completes "is reserved for". It names no service, because any namespace may read it. */
  readonly purpose: string;
}

export interface HostPorts {
  /**
   * Returns `preferred` if nothing is listening on it, and otherwise another free port. Recently
   * returned ports are skipped, because their instance may not be listening yet.
   */
  pick(protocol: PortSpec['protocol'], preferred?: number): Promise<number>;
  /**
   * Whether a program has bound the port on 127.0.0.1, or on any address. False if this process may
   * not bind the port itself. On loopback, a UDP port that its program shares counts as free.
   */
  isBound(protocol: PortSpec['protocol'], port: number, on: 'loopback' | 'all'): Promise<boolean>;
}
