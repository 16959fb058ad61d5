/** A process that leads an orchestrator: the real core, on a log that outlives the process. */
import { integerBetween, Prng } from '../../core/base/prng.ts';
import type { UpMessage } from '../../core/model/messages/messages.ts';
import type { ClientRequest } from '../../core/model/requests.ts';
import type {
  OrchestratorEffect,
  OrchestratorInit,
  OrchestratorInput,
} from '../../core/orchestrator/contract.ts';
import { Orchestrator } from '../../core/orchestrator/orchestrator.ts';
import type { RequestResult } from '../../core/orchestrator/state/changes.ts';
import { sha256 } from '../../drivers/sha256.ts';
import { ChildLink, type ChildLinkInit } from './child-link.ts';
import type { ParentEnd, SimulatedConnection } from './connection.ts';
import type { FormationWorld } from './formation-world.ts';

/** What the replicas of an orchestrator have stored. */
export class SharedLog {
  snapshot: string | null = null;
  /** The index of the last entry. */
  index = 0;
  term = 0;
  #entries: string[] = [];

  /** The entries since the snapshot. */
  get entries(): readonly string[] {
    return this.#entries;
  }

  append(data: string): number {
    this.#entries.push(data);
    this.index += 1;
    return this.index;
  }

  compact(snapshot: string, index: number): void {
    this.#entries = this.#entries.slice(this.#entries.length - (this.index - index));
    this.snapshot = snapshot;
  }
}

export interface CoreProcessInit
  extends Pick<OrchestratorInit, 'name' | 'epoch' | 'replica' | 'formation'> {
  /** The machine on which it runs. */
  readonly machine: string;
  /** Null: it is the home of all nodes. */
  readonly parent: ChildLinkInit | null;
  readonly committed: (process: CoreProcess) => void;
  /** Whether the parent answers. */
  readonly parentChanged: (isLost: boolean) => void;
}

const TICK_MS = 500;

export class CoreProcess implements ParentEnd {
  readonly core: Orchestrator;
  readonly machine: string;
  readonly #world: FormationWorld;
  readonly #log: SharedLog;
  readonly #init: CoreProcessInit;
  /** How far its clock is ahead. */
  readonly #skewMs: number;
  readonly #connections = new Map<string, SimulatedConnection>();
  readonly #answers = new Map<number, (answer: RequestResult) => void>();
  readonly #inputs: OrchestratorInput[] = [];
  readonly #parent: ChildLink | null;
  /** Proposals that are not committed yet. */
  #pending: string[] = [];
  #tickets = 0;
  #isStepping = false;
  isOver = false;

  constructor(world: FormationWorld, log: SharedLog, init: CoreProcessInit) {
    const { knobs, random } = world;
    this.#world = world;
    this.#log = log;
    this.#init = init;
    this.machine = init.machine;
    this.#skewMs = integerBetween(random, -2_000, 2_000);
    this.core = new Orchestrator({
      name: init.name,
      epoch: init.epoch,
      replica: init.replica,
      formation: init.formation,
      software: 'simulated',
      policy: 'spread',
      hash: sha256,
      entriesPerSnapshot: knobs.entriesPerSnapshot,
      random: new Prng(integerBetween(random, 0, 2 ** 31)),
    });
    this.#restore();
    this.#parent = init.parent && this.#connectParent(init.parent);
    this.#tick();
  }

  get nowMs(): number {
    return this.#world.clock.nowMs() + this.#skewMs;
  }

  request(request: ClientRequest, answered: (answer: RequestResult) => void): void {
    this.#tickets += 1;
    this.#answers.set(this.#tickets, answered);
    this.take({
      type: 'requestReceived',
      ticket: this.#tickets,
      request,
      idempotencyKey: undefined,
    });
  }

  take(input: OrchestratorInput): void {
    if (this.isOver) return;
    this.#inputs.push(input);
    if (this.#isStepping) return;
    this.#isStepping = true;
    for (let next = this.#inputs.shift(); next; next = this.#inputs.shift())
      for (const effect of this.core.step(this.nowMs, next)) this.#carryOut(effect);
    this.#isStepping = false;
  }

  /**
   * Some of its proposals may be committed by the next leader. What it has sent arrives only if it
   * stops in order.
   */
  end(hasCrashed: boolean): void {
    if (this.isOver) return;
    this.isOver = true;
    if (hasCrashed) this.#parent?.crash();
    else this.#parent?.close();
    for (const connection of this.#connections.values())
      if (hasCrashed) connection.break();
      else connection.close();
    const kept = integerBetween(this.#world.random, 0, this.#pending.length);
    for (const data of this.#pending.slice(0, kept)) this.#log.append(data);
  }

  accepts(child: string, key: string): boolean {
    const { publicKeyFingerprint = key } = this.core.state.children.get(child)?.record ?? {};
    return !this.isOver && publicKeyFingerprint === key;
  }

  connected(connection: SimulatedConnection): void {
    this.#connections.get(connection.child)?.break();
    this.#connections.set(connection.child, connection);
  }

  /** The name may belong to another key by now. */
  received(connection: SimulatedConnection, message: UpMessage): void {
    const { child, key } = connection;
    if (this.isOver) return;
    if (!this.accepts(child, key)) connection.break();
    else if (this.#connections.get(child) === connection)
      this.take({ type: 'childMessageReceived', child, message });
  }

  closed(connection: SimulatedConnection): void {
    const { child } = connection;
    if (this.#connections.get(child) !== connection) return;
    this.#connections.delete(child);
    this.take({ type: 'childLinkClosed', child });
  }

  #restore(): void {
    const { entries, index, snapshot } = this.#log;
    const before = index - entries.length;
    if (snapshot !== null) this.take({ type: 'snapshotRestored', snapshot, index: before });
    for (const [at, data] of [...entries].entries())
      this.take({ type: 'entryCommitted', index: before + at + 1, data });
    this.#log.term += 1;
    const leader = this.#init.replica?.name ?? null;
    this.take({
      type: 'leadershipChanged',
      leadership: { leads: true, term: this.#log.term, leader },
    });
  }

  #connectParent(init: ChildLinkInit): ChildLink {
    this.#init.parentChanged(true);
    return new ChildLink(this.#world, init, {
      opened: (session) => this.take({ type: 'uplinkOpened', session }),
      received: (message) => {
        if (message.type !== 'desired') return;
        this.#init.parentChanged(false);
        this.take({ type: 'uplinkMessageReceived', message });
      },
      closed: () => {
        this.#init.parentChanged(true);
        this.take({ type: 'uplinkClosed' });
      },
    });
  }

  #tick(): void {
    if (this.isOver) return;
    this.take({ type: 'timePassed' });
    this.#world.clock.startTimer(TICK_MS, () => this.#tick());
  }

  #carryOut(effect: OrchestratorEffect): void {
    switch (effect.type) {
      case 'propose':
        this.#commitLater(effect);
        return;
      case 'answer':
        this.#answers.get(effect.ticket)?.(effect.answer);
        this.#answers.delete(effect.ticket);
        return;
      case 'sendToChild':
        this.#send(effect);
        return;
      case 'disconnectChild':
        this.#connections.get(effect.child)?.close();
        return;
      case 'sendToParent':
        this.#sendToParent(effect.message);
        return;
      case 'restartUplink':
        this.#parent?.reopen();
        return;
      case 'continueWork':
        this.take({ type: 'workContinued' });
        return;
      case 'continueSnapshot':
        this.take({ type: 'snapshotContinued' });
        return;
      case 'compact':
        this.#log.compact(effect.parts.join(''), effect.index);
        return;
      case 'happened':
        this.#world.trace.add(this.#init.name, `${effect.event.subject} ${effect.event.message}`);
        return;
      default: // the rest is for several replicas and for watchers
    }
  }

  #send({ child, message }: Extract<OrchestratorEffect, { type: 'sendToChild' }>): void {
    const connection = this.#connections.get(child);
    if (!connection || !this.accepts(child, connection.key)) return;
    if (message.type === 'desired' && message.formation)
      this.#world.monitor.sent(this.#parent ? 'cluster' : 'home', connection, message.formation);
    connection.down(message);
  }

  #sendToParent(message: UpMessage): void {
    const { formation } = this.#init;
    if (formation && 'formation' in message && message.formation)
      this.#world.monitor.reported(formation.firstNumber, message.formation);
    this.#parent?.send(message);
  }

  #commitLater({ data, proposal }: Extract<OrchestratorEffect, { type: 'propose' }>): void {
    this.#pending.push(data);
    const { clock, knobs } = this.#world;
    clock.startTimer(knobs.syncMs, () => {
      if (this.isOver) return;
      this.#pending.shift();
      const index = this.#log.append(data);
      this.take({ type: 'entryCommitted', index, data, proposal });
      this.#init.committed(this);
    });
  }
}
