/**
 * Decides which of several machines with one identity gets the uplink (ADR 0015).
 *
 *  - enrolment/refuse-only-on-proof: A machine is refused only after two processes from one data
 *    directory have been alive at the same time.
 *  - enrolment/refusal-outlasts-session: A refused machine that keeps trying does not get the
 *    session while the other machine is offline, or after the parent has restarted.
 */
import { hashSecret } from '../../../adapters/tls/token-secret.ts';
import { sleep } from '../../../async/sleep.ts';
import { parseJson } from '../../../core/base/parse-json.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { ChildConnection } from '../../../ports/uplink.ts';
import { enrolmentLimits } from '../core/limits.ts';
import {
  changeMachines,
  findRefusal,
  type MachineChange,
  NO_MACHINES,
  outranks,
  type SeenMachine,
} from '../core/member-machines.ts';
import type { EnrolmentRequest } from '../core/requests.ts';
import { machineHeaderSchema } from '../core/schema.ts';

const SWEEP_MS = 30_000;
/** Several times the longest back-off of an uplink. */
const GONE_AFTER_MS = 120_000;
const ELECTION_POLL_MS = 100;
const ELECTION_POLLS = 20;

interface MachineGateComponents {
  readonly clock: Clock;
  readonly core: Pick<Orchestrator, 'state' | 'isServing'>;
  readonly claimLead: () => boolean;
  readonly submit: (request: EnrolmentRequest) => Promise<unknown>;
}

interface UplinkAttempt {
  readonly child: string;
  readonly header: unknown;
  readonly address: string;
  /** Passes the connection to the broker. Returns null if that has failed. */
  accept(): ChildConnection | null;
  refuse(): void;
}

export class MachineGate {
  readonly #components: MachineGateComponents;
  /** The machine that was accepted last, by child. */
  readonly #holders = new Map<string, { machine: SeenMachine; connection: ChildConnection }>();
  /** When each refused machine last tried, in monotonic time, by the id in its record. */
  #triedMs = new Map<string, number>();
  /** The log entries since the last sweep, by child. */
  readonly #writes = new Map<string, number>();
  #cancelSweep: (() => void) | undefined;

  constructor(components: MachineGateComponents) {
    this.#components = components;
  }

  start(): void {
    this.#cancelSweep = this.#components.clock.startTimer(SWEEP_MS, () => {
      this.#sweep();
      this.start();
    });
  }

  stop(): void {
    this.#cancelSweep?.();
  }

  async admit(attempt: UplinkAttempt): Promise<void> {
    const { child } = attempt;
    const machine = parseMachine(attempt);
    if (!machine) return void attempt.accept(); // a watcher, or another MQTT client
    const refusal = findRefusal(this.#machinesOf(child), machine);
    if (refusal) {
      this.#triedMs.set(refusal.id, this.#components.clock.elapsedMs());
      return attempt.refuse();
    }
    const holder = this.#holders.get(child);
    if (holder?.machine.uid === machine.uid && holder.machine.id !== machine.id) {
      // The box of a pair that has lost its role may still be connected. It is no copy.
      const terms =
        machine.pair && holder.machine.pair ? machine.pair.epoch - holder.machine.pair.epoch : 0;
      const isAlive = terms <= 0 && (await holder.connection.probe());
      if (isAlive && terms < 0) return attempt.refuse();
      if ((this.#holders.get(child) ?? holder) !== holder) return this.admit(attempt);
      const known = this.#machinesOf(child);
      if (isAlive && !findRefusal(known, holder.machine)) {
        if (!outranks(known, machine, holder.machine)) {
          // Recorded first, because the machine tries the other replicas next.
          await this.#record(child, { type: 'refused', machine, winner: holder.machine });
          return attempt.refuse();
        }
        void this.#record(child, { type: 'refused', machine: holder.machine, winner: machine });
      }
      // Otherwise a holder that is still connecting could replace the new session.
      holder.connection.close();
    }
    const connection = attempt.accept();
    if (!connection) return;
    this.#holders.set(child, { machine, connection });
    void this.#record(child, { type: 'connected', machine });
  }

  #machinesOf(child: string) {
    return this.#components.core.state.children.get(child)?.machines ?? NO_MACHINES;
  }

  /** A change that is not committed comes up again at the next attempt or sweep. */
  async #record(child: string, change: MachineChange): Promise<void> {
    const { claimLead, clock, submit } = this.#components;
    const writes = this.#writes.get(child) ?? 0;
    if (writes >= enrolmentLimits.machineWrites) return;
    if (!changeMachines(this.#machinesOf(child), change, clock.nowMs())) return;
    this.#writes.set(child, writes + 1);
    for (let polls = 0; !claimLead(); polls++) {
      if (polls === ELECTION_POLLS) return;
      await sleep(clock, ELECTION_POLL_MS);
    }
    await submit({ type: 'recordMachine', child, change });
  }

  #sweep(): void {
    const { clock, core } = this.#components;
    const earlier = this.#triedMs;
    this.#triedMs = new Map();
    this.#writes.clear();
    for (const [child, { connection, machine }] of this.#holders)
      if (connection.isOpen()) void this.#record(child, { type: 'connected', machine });
      else this.#holders.delete(child);
    if (!core.isServing) return;
    for (const [child, { machines = NO_MACHINES }] of core.state.children)
      for (const machine of machines.unapproved) {
        if (!machine.refusedFor) continue;
        const triedMs = earlier.get(machine.id) ?? clock.elapsedMs();
        this.#triedMs.set(machine.id, triedMs);
        if (clock.elapsedMs() - triedMs >= GONE_AFTER_MS)
          void this.#record(child, { type: 'gone', machine });
      }
  }
}

function parseMachine({ address, child, header }: UplinkAttempt): SeenMachine | null {
  if (typeof header !== 'string') return null;
  const { data } = machineHeaderSchema.safeParse(parseJson(header));
  if (!data) return null;
  const { macAddresses, pair, run, serial, uid } = data;
  // Hashed with the name, so that no member can choose the id of another waiting machine.
  const id = hashSecret(`${child}/${uid}/${run}`);
  return { id, uid, serial, macAddresses, address, ...(pair && { pair }) };
}
