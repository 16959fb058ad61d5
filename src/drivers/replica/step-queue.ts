/**
 * The inputs that wait for a step of the Raft core. The core receives one input at a time, so an
 * input that arrives during a step waits for its end. Proposals that arrive during a write wait
 * until it is durable, and then share a step: one message to each follower, and one sync.
 */
import { type Proposal, ProposalQueue } from '../../core/log/proposal-queue.ts';
import type { RaftInput } from '../../core/raft/contract.ts';
import type { WriteOrder } from './write-order.ts';

export interface StepQueueComponents {
  readonly writes: Pick<WriteOrder, 'lastRequested' | 'durable'>;
  /** Returns false before the log is opened and after it is closed. */
  readonly canStep: () => boolean;
  /** Passes an input to the core and carries out the effects. */
  readonly step: (input: RaftInput) => void;
  /** Called when the queue has become empty. */
  readonly onEmpty: () => void;
}

export class StepQueue {
  readonly #components: StepQueueComponents;
  readonly #inputs: RaftInput[] = [];
  readonly #proposals = new ProposalQueue();
  #isStepping = false;
  #isScheduled = false;
  /** The last write that contains proposals. */
  #lastProposedWrite = 0;

  constructor(components: StepQueueComponents) {
    this.#components = components;
  }

  add(input: RaftInput): void {
    this.#inputs.push(input);
    this.#run();
  }

  /**
   * Queues an input for a later step, so that the log's listener is never called back from within
   * its own call.
   */
  addLater(input: RaftInput): void {
    this.#inputs.push(input);
    this.#runLater();
  }

  /**
   * Queues a proposal. Returns null if it is accepted, and otherwise the reason for the refusal.
   */
  propose(proposal: Proposal): string | null {
    const refusal = this.#proposals.offer(proposal);
    if (refusal === null) this.#runLater();
    return refusal;
  }

  /** Removes and returns the proposals that the core has not received. */
  takeProposals(): readonly Proposal[] {
    return this.#proposals.takeAll();
  }

  clear(): void {
    this.#inputs.length = 0;
  }

  #runLater(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => {
      this.#isScheduled = false;
      this.#run();
    });
  }

  #run(): void {
    const { writes, canStep, step, onEmpty } = this.#components;
    if (this.#isStepping || !canStep()) return;
    this.#isStepping = true;
    try {
      for (let input = this.#next(); input !== null; input = this.#next()) {
        step(input);
        if (!canStep()) return;
        if (input.type === 'proposed') this.#lastProposedWrite = writes.lastRequested;
      }
      onEmpty();
    } finally {
      this.#isStepping = false;
    }
  }

  #next(): RaftInput | null {
    const input = this.#inputs.shift();
    if (input !== undefined) return input;
    const isWriting = this.#components.writes.durable < this.#lastProposedWrite;
    if (this.#proposals.size === 0 || isWriting) return null;
    return { type: 'proposed', proposals: this.#proposals.takeBatch() };
  }
}
