/** Finds free ports on the node, for instances without a fixed host port. */
import type { PortSpec } from '../core/model/spec/service.ts';

export interface HostPorts {
  /**
   * Returns `preferred` if nothing is listening on it, and otherwise another free port. Recently
   * returned ports are skipped, because their instance may not be listening yet.
   */
  pick(protocol: PortSpec['protocol'], preferred?: number): Promise<number>;
}
