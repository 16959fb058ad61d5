/**
 * The invariants of a replicated orchestrator. One state gets each committed entry once, and all
 * replicas are compared with it.
 *
 *  - group-sim/same-entries: All replicas receive the same entries with the same indices, and miss
 *    none. A snapshot is the state at its index, and restores this state.
 *  - group-sim/consistent-state: The invariants of the orchestrator's state hold on every replica.
 *    All have the same chain of decision records.
 *  - group-sim/run-only-assigned: A child is told to run an instance only if it was assigned to it.
 *    Another child gets an instance only if the first one has refused it. No instance runs on two
 *    machines.
 *  - group-sim/solo-runs-once: A service `solo-` has one replica that is lost after an hour. It
 *    runs once at a time, unless its node was given up.
 *  - group-sim/apply-once: A request is applied once, however often it is sent, and always has the
 *    same answer.
 *  - group-sim/no-stale-reads: With standing leadership, a read sees every entry that a leader had
 *    applied before the read was sent. No client or child learns of an entry earlier than that.
 */
import { isEqual } from '../../core/base/equal.ts';
import type { DesiredMessage } from '../../core/model/messages/messages.ts';
import { apply } from '../../core/orchestrator/state/apply.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import {
  type Command,
  type Decision,
  decodeCommand,
} from '../../core/orchestrator/state/commands.ts';
import { assertState, OrchestratorState } from '../../core/orchestrator/state/state.ts';
import { sha256 } from '../../drivers/sha256.ts';
import type { LogEntry } from '../../ports/log.ts';
import { EVENTS_PER_PLACER_CHECK } from '../deployment/deployment-checkers.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import type { Trace } from '../kernel/trace.ts';
import { checkRestoredState } from '../restored-state.ts';
import type { Host } from '../runtime.ts';
import type { ReplicaProcess } from './replica-process.ts';

const ENTRIES_PER_RESTORE_CHECK = 16;

interface CommittedEntry {
  readonly text: string;
  /** The state after the entry, as JSON. */
  readonly state: string;
  /** The last decision record after the entry. */
  readonly tip: string;
  /** The index of the entry before. */
  readonly previousIndex: number;
}

const decoder = new TextDecoder();

export class GroupCheckers {
  /** The state after all committed entries. */
  readonly state = new OrchestratorState(sha256);
  index = 0;
  /** The last entry that a replica has applied while it led. */
  leaderIndex = 0;
  /** How many instances were declared lost. */
  losses = 0;
  alertEntries = 0;
  readonly #trace: Trace;
  readonly #hosts: () => readonly Host[];
  readonly #committed = new Map<number, CommittedEntry>();
  readonly #answers = new Map<string, string>();
  /** The children that each instance was assigned to. */
  readonly #assigned = new Map<string, Set<string>>();
  /** How often each instance was taken back, because a child had refused it. */
  readonly #refusals = new Map<string, number>();
  readonly #givenUp = new Set<string>();
  /** The index up to which each process was checked. */
  readonly #processes = new Map<ReplicaProcess, number>();
  #events = 0;

  constructor(trace: Trace, hosts: () => readonly Host[]) {
    this.#trace = trace;
    this.#hosts = hosts;
  }

  started(process: ReplicaProcess): void {
    this.#processes.set(process, 0);
  }

  /** group-sim/same-entries. */
  committed(process: ReplicaProcess, { index, data }: LogEntry): void {
    const { name } = process.machine;
    const text = decoder.decode(data);
    const known = this.#committed.get(index) ?? this.#apply(name, index, text);
    if (known.text !== text)
      throw new SimulationFailure(`${name}: entry ${index} differs from that of other replicas`);
    if (known.previousIndex !== process.deliveredIndex)
      throw new SimulationFailure(
        `${name}: entry ${index} follows ${process.deliveredIndex} instead of ${known.previousIndex}`,
      );
    process.deliveredIndex = index;
  }

  restored(process: ReplicaProcess, snapshot: Uint8Array, index: number): void {
    process.machine.note(`is restored to ${index}`);
    const expected = this.#committed.get(index)?.state;
    if (expected === undefined || !isSameState(decoder.decode(snapshot), expected))
      throw new SimulationFailure(
        `${process.machine.name}: the snapshot of ${index} is not the state at ${index}`,
      );
    process.deliveredIndex = index;
  }

  #apply(replica: string, index: number, text: string): CommittedEntry {
    if (index <= this.index)
      throw new SimulationFailure(`${replica}: entry ${index} comes after entry ${this.index}`);
    this.#trace.add('log', `${index}: ${text.slice(0, 600)}`);
    const logged = decodeCommand(text);
    const key = logged.command.type === 'request' ? logged.command.idempotencyKey : undefined;
    const isRepeated = key !== undefined && this.#answers.has(key);
    const before = isRepeated ? JSON.stringify(this.state) : '';
    const { answer } = apply(this.state, logged);
    const after = JSON.stringify(this.state);
    if (isRepeated && after !== before) throw new SimulationFailure(`${key} is applied twice`);
    if (isRepeated && answer !== null) this.answered(key, answer);
    if (key !== undefined) this.#answers.set(key, JSON.stringify(answer));
    assertState(this.state);
    if (index % ENTRIES_PER_RESTORE_CHECK === 0) checkRestoredState(this.state);
    this.#follow(logged.command);
    const tip = this.state.decisions.tip.hash;
    const entry = { text, state: after, tip, previousIndex: this.index };
    this.#committed.set(index, entry);
    this.index = index;
    return entry;
  }

  #follow(command: Command): void {
    if (command.type === 'alert') this.alertEntries += 1;
    if (command.type === 'request' && command.request.type === 'removeChild')
      this.#removed(command.request.child);
    for (const decision of command.type === 'decide' ? command.decisions : []) {
      const id = decision.do === 'create' ? decision.id : instanceOf(decision);
      if (id === undefined) continue;
      if (decision.do === 'lose') {
        this.#givenUp.add(id);
        this.losses += 1;
      }
      if (decision.do === 'unplace') this.#refusals.set(id, (this.#refusals.get(id) ?? 0) + 1);
      const child = this.state.instances.get(id)?.child;
      if (!child) continue;
      const children = this.#assigned.get(id) ?? new Set();
      this.#assigned.set(id, children.add(child));
      if (children.size > 1 + (this.#refusals.get(id) ?? 0))
        throw new SimulationFailure(`${id} was assigned to ${[...children].join(' and ')}`);
    }
  }

  #removed(child: string): void {
    if (this.state.children.has(child)) return;
    for (const [id, children] of this.#assigned) if (children.has(child)) this.#givenUp.add(id);
  }

  /** group-sim/run-only-assigned. */
  desiredSent(process: ReplicaProcess, child: string, { set }: DesiredMessage): void {
    for (const { id } of set)
      if (!this.#assigned.get(id)?.has(child))
        throw new SimulationFailure(
          `${process.machine.name} tells ${child} to run ${id}, which was not assigned to it`,
        );
  }

  /** group-sim/run-only-assigned, group-sim/solo-runs-once. */
  checkStart(host: Host, id: string): void {
    const service = serviceOf(id);
    for (const other of this.#hosts()) {
      if (other === host) continue;
      for (const running of other.running()) {
        if (running === id)
          throw new SimulationFailure(`${id} starts on ${host.name}, but runs on ${other.name}`);
        // An instance that was given up runs on, until its node hears of that.
        const isGivenUp = this.#givenUp.has(running) || this.#givenUp.has(id);
        if (service.startsWith('solo-') && serviceOf(running) === service && !isGivenUp)
          throw new SimulationFailure(
            `${id} starts on ${host.name}, but ${running} runs on ${other.name}`,
          );
      }
    }
  }

  /** group-sim/apply-once. */
  answered(key: string, answer: RequestResult): void {
    const [known, text] = [this.#answers.get(key), JSON.stringify(answer)];
    if (known !== text)
      throw new SimulationFailure(`${key} was answered ${text}, but its entry led to ${known}`);
  }

  /** group-sim/no-stale-reads. */
  read({ driver, machine }: ReplicaProcess, committedIndex: number): void {
    const { index } = driver.core.logPosition;
    if (index < committedIndex)
      throw new SimulationFailure(
        `${machine.name} serves a stale read: it has entry ${index} of ${committedIndex}`,
      );
  }

  /**
   * group-sim/same-entries and group-sim/consistent-state, for the replicas that have applied more
   * entries.
   */
  checkAfterEvent(): void {
    this.#events += 1;
    for (const [process, checkedIndex] of this.#processes) {
      if (process.lifetime.isOver) {
        this.#processes.delete(process);
        continue;
      }
      const { core } = process.driver;
      const { index } = core.logPosition;
      if (this.#events % EVENTS_PER_PLACER_CHECK === 0) core.assertPlacer();
      if (core.leads) this.leaderIndex = Math.max(this.leaderIndex, index);
      if (index === checkedIndex) continue;
      this.#processes.set(process, index);
      assertState(core.state);
      if (core.state.decisions.tip.hash !== this.#committed.get(index)?.tip)
        throw new SimulationFailure(
          `${process.machine.name} has another chain of decision records at ${index}`,
        );
    }
  }

  /** Compares the whole state of a replica. */
  checkState({ driver: { core }, machine }: ReplicaProcess): void {
    if (core.logPosition.index !== this.index) return; // a learner of a quiesced group
    const [found, expected] = [JSON.stringify(core.state), JSON.stringify(this.state)];
    if (!isSameState(found, expected))
      throw new SimulationFailure(
        `${machine.name} has another state\nentries ${expected}\nreplica ${found}`,
      );
    const { problem } = core.state.decisions.verify(core.state.firstEpoch);
    if (problem)
      throw new SimulationFailure(`${machine.name}: decision ${problem.number} ${problem.what}`);
  }
}

/**
 * A snapshot omits undefined fields. If such a field is set later, it comes last on a replica that
 * was restored, and keeps its position on the others. So the order of fields may differ.
 */
function isSameState(found: string, expected: string): boolean {
  return found === expected || isEqual(JSON.parse(found), JSON.parse(expected));
}

function serviceOf(id: string): string {
  return id.slice(0, id.lastIndexOf('-'));
}

/** Undefined if the decision is about a service. */
function instanceOf(decision: Decision): string | undefined {
  return 'instance' in decision ? decision.instance : undefined;
}
