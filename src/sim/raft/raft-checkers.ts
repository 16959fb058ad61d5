/**
 * The promises of a replicated log to its listeners (log/durable-and-ordered, log/at-most-once and
 * log/snapshot-first of src/ports/log.ts), checked over all replicas:
 *
 *  - Every replica delivers the same entries with the same indices, in order.
 *  - A proposal is in the log at most once, and never after it was dropped for good.
 *  - A snapshot has the state that the entries up to its index lead to.
 *  - Each term has at most one leader.
 */
import type { Leadership, ProposalFate } from '../../core/model/messages/leadership.ts';
import { SimulationFailure } from '../kernel/failure.ts';
import { type RegisterProposal, Registers } from './registers.ts';
import type { LogReplicaMachine } from './replica.ts';

export class RaftCheckers {
  /** The correct state, from applying each entry once. */
  readonly registers = new Registers();
  /** The attempt in each entry. */
  readonly #attempts = new Map<number, string>();
  readonly #indices = new Map<string, number>();
  readonly #dropped = new Set<string>();
  readonly #leaders = new Map<number, string>();
  /** The last few states as text, by index: a snapshot may still be of one of them. */
  readonly #states = new Map<number, string>();

  applied({ name }: LogReplicaMachine, index: number, command: RegisterProposal): void {
    const { attempt } = command;
    const known = this.#attempts.get(index);
    if (known === undefined) this.#add(name, index, command);
    else if (known !== attempt)
      throw new SimulationFailure(
        `entry ${index} is ${attempt} at ${name}, and was ${known} elsewhere`,
      );
  }

  #add(name: string, index: number, command: RegisterProposal): void {
    const { attempt } = command;
    if (index <= this.registers.index)
      throw new SimulationFailure(
        `${name} delivers entry ${index}, which others skipped before ${this.registers.index}`,
      );
    const earlier = this.#indices.get(attempt);
    if (earlier !== undefined)
      throw new SimulationFailure(`${attempt} is in the log at ${earlier} and at ${index}`);
    if (this.#dropped.has(attempt))
      throw new SimulationFailure(`${attempt} was dropped for good, but is in the log at ${index}`);
    this.#attempts.set(index, attempt);
    this.#indices.set(attempt, index);
    this.registers.apply(index, command);
    this.#states.set(index, textOf(this.registers));
  }

  holds({ name }: LogReplicaMachine, registers: Registers): void {
    const expected = this.#states.get(registers.index);
    const found = textOf(registers);
    if (found !== expected)
      throw new SimulationFailure(
        `${name} at ${registers.index} holds ${found}\nthe entries say      ${expected ?? 'nothing'}`,
      );
  }

  dropped(command: RegisterProposal, fate: ProposalFate): void {
    if (fate !== 'never') return;
    const index = this.#indices.get(command.attempt);
    if (index !== undefined)
      throw new SimulationFailure(
        `${command.attempt} is dropped for good, but is in the log at ${index}`,
      );
    this.#dropped.add(command.attempt);
  }

  leads({ name }: LogReplicaMachine, { term }: Leadership): void {
    const known = this.#leaders.get(term);
    if (known !== undefined && known !== name)
      throw new SimulationFailure(`${known} and ${name} both lead term ${term}`);
    this.#leaders.set(term, name);
  }

  get terms(): number {
    return this.#leaders.size;
  }
}

function textOf(registers: Registers): string {
  return `${registers.applied} ${registers.read('a')} ${registers.read('b')}`;
}
