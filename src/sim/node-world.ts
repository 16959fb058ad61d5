/** The base of simulated worlds with nodes: hosts of instances, and the network of the uplinks. */
import { integerBetween } from '../core/base/prng.ts';
import type { ResourceVector } from '../core/model/messages/summary.ts';
import type { Print } from '../core/raft/testing/digest.ts';
import { MachineClock } from './kernel/machine-clock.ts';
import { SimulatedWorld, type WorldKnobs } from './kernel/simulated-world.ts';
import type { TreeMachineComponents } from './node-machine.ts';
import { Host } from './runtime.ts';
import { UplinkNetwork } from './uplink-network.ts';

const START_MS = Date.UTC(2026, 0, 1);

export interface NodeWorldKnobs extends WorldKnobs {
  /** Whether each orchestrator has a policy module. */
  readonly hasPolicyModule?: true;
  /** A silent connection ends after this time, or after up to half as long again. */
  readonly keepAliveMs: number;
  /** See `UplinkNetworkComponents`. */
  readonly unacknowledgedMs?: number;
  /** The longest time that an instance takes to start. */
  readonly startMs: number;
  readonly startFailureRate: number;
  /** The largest difference between a clock and the time of the world. */
  readonly skewMs: number;
  /** The largest rate by which a clock runs fast or slow. */
  readonly driftPpm: number;
  readonly entriesPerSnapshot: number;
}

export abstract class NodeWorld<Knobs extends NodeWorldKnobs> extends SimulatedWorld<Knobs> {
  readonly network: UplinkNetwork;

  constructor(knobs: Knobs, print: Print) {
    super(knobs, print, START_MS);
    const { clock, random, trace } = this;
    const { keepAliveMs, unacknowledgedMs } = knobs;
    this.network = new UplinkNetwork({ clock, random, trace, keepAliveMs, unacknowledgedMs });
  }

  /** Checks the start of an instance against those on other machines. */
  protected abstract checkStart(host: Host, id: string): void;

  protected newHost(name: string, total: ResourceVector): Host {
    const { clock, random, trace } = this;
    const { startMs, startFailureRate } = this.knobs;
    const checkStart = (host: Host, id: string): void => this.checkStart(host, id);
    return new Host(
      { clock, random, trace, checkStart },
      { name, total, startMs, startFailureRate },
    );
  }

  newMachineComponents(): TreeMachineComponents {
    const { random, clock, network, trace } = this;
    const skewMs = integerBetween(random, -this.knobs.skewMs, this.knobs.skewMs);
    const driftPpm = integerBetween(random, -this.knobs.driftPpm, this.knobs.driftPpm);
    return {
      world: clock,
      clock: new MachineClock(clock, skewMs, driftPpm),
      network,
      random,
      trace,
      fail: (error) => this.fail(error),
    };
  }
}
