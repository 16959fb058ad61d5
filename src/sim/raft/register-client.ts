/**
 * A client of a replicated log. It sends one request after the other, and repeats each with the
 * same key until it is answered, possibly to another replica. Requests and answers take time, and
 * some are lost.
 */
import { chance, integerBetween, pick, type Random } from '../../core/base/prng.ts';
import type { RaftWorld } from './raft-world.ts';
import type { RegisterReply } from './register-server.ts';
import type { RegisterChange, RegisterHistory, RegisterProposal } from './registers.ts';

const REGISTERS = ['a', 'b'] as const;
/** How long a client waits for an answer before it tries another replica. */
const RESPONSE_TIMEOUT_MS = [300, 2_000] as const;

export interface ClientInit {
  readonly name: string;
  readonly requests: number;
  /** The mean pause between an answer and the next request. */
  readonly paceMs: number;
}

export class RegisterClient {
  readonly #world: RaftWorld;
  readonly #random: Random;
  readonly #history: RegisterHistory;
  readonly #init: ClientInit;
  #left: number;
  #number = 0;
  #attempts = 0;
  /** The replica to ask next. Null for any. */
  #next: string | null = null;

  constructor(world: RaftWorld, random: Random, history: RegisterHistory, init: ClientInit) {
    this.#world = world;
    this.#random = random;
    this.#history = history;
    this.#init = init;
    this.#left = init.requests;
  }

  get isDone(): boolean {
    return this.#left === 0;
  }

  begin(): void {
    this.#world.clock.startTimer(2 * this.#init.paceMs * this.#random.next(), () => this.#ask());
  }

  #ask(): void {
    const register = pick(this.#random, REGISTERS);
    this.#number += 1;
    const key = `${this.#init.name}-${this.#number}`;
    if (chance(this.#random, 0.4)) {
      const answered = this.#history.read(this.#init.name, register);
      this.#repeat(
        (to, reply) => to.read(register, reply),
        (value) => answered({ kind: 'read', value }),
      );
      return;
    }
    const change = this.#change();
    const op = { kind: 'change', change, answer: null } as const;
    const answered = this.#history.change(this.#init.name, register, op);
    const send: Parameters<RaftWorld['ask']>[1] = (to, reply) => {
      this.#attempts += 1;
      const command: RegisterProposal = {
        key,
        attempt: `${this.#init.name}/${this.#attempts}`,
        register,
        change,
      };
      to.change(command, reply);
    };
    this.#repeat(send, (answer) => answered({ ...op, answer }));
  }

  #change(): RegisterChange {
    const value = integerBetween(this.#random, 1, 5);
    const kind = pick(this.#random, ['write', 'add', 'swap'] as const);
    return kind === 'swap'
      ? { kind, expected: integerBetween(this.#random, 0, 5), value }
      : { kind, value };
  }

  #repeat(ask: Parameters<RaftWorld['ask']>[1], answered: (answer: number) => void): void {
    let isOver = false;
    const end = (): boolean => {
      const wasOver = isOver;
      isOver = true;
      return !wasOver;
    };
    // Usually the replica that answered last.
    const isKnown = this.#next !== null && chance(this.#random, 0.8);
    const to =
      isKnown && this.#next !== null
        ? this.#next
        : pick(this.#random, [...this.#world.machines.keys()]);
    const [minMs, maxMs] = RESPONSE_TIMEOUT_MS;
    this.#world.clock.startTimer(integerBetween(this.#random, minMs, maxMs), () => {
      if (!end()) return;
      this.#next = null;
      this.#repeat(ask, answered);
    });
    this.#world.ask(to, ask, (reply: RegisterReply) => {
      if (!end()) return;
      if (reply.type === 'done') {
        this.#next = to;
        answered(reply.answer);
        this.#left -= 1;
        if (this.#left > 0) this.begin();
        return;
      }
      this.#next = reply.leader;
      // Without a leader, wait for an election.
      const pauseMs = reply.leader === null ? integerBetween(this.#random, 10, 200) : 0;
      this.#world.clock.startTimer(pauseMs, () => this.#repeat(ask, answered));
    });
  }
}
