/** Finds free ports on the node, for instances without a fixed host port. */
import type { PortSpec } from '../core/model/spec/service.ts';

export interface HostPorts {
  /**
   * Returns `preferred` if nothing listens there. Otherwise it returns another free port, but none
   * that it returned a moment ago: the instance may not listen there yet.
   */
  pick(protocol: PortSpec['protocol'], preferred?: number): Promise<number>;
}
