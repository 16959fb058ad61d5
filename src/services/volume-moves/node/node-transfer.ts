/** A node's side of one move, up to its mark. None of this outlives the process. */
import { SerialQueue } from '../../../async/serial-queue.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { VolumeHold } from '../../../data/core/holds.ts';
import type { AgentDriver } from '../../../drivers/agent/agent-driver.ts';
import type { Clock } from '../../../ports/clock.ts';
import { moveLimits } from '../core/limits.ts';
import type { MovedData, MoveOrder } from '../core/schema.ts';

const GAVE_UP = 'it gave up the move while the orchestrator was silent';

/** The copies that a target has received, but not yet turned into volumes. */
export interface MoveDrafts {
  /** Calls `mark` once it is certain that nothing is overwritten, and then installs the draft. */
  install(data: MovedData, mark: () => Promise<void>): Promise<void>;
  /** Finishes an installation that a crash has interrupted, if there is one. */
  finishInstallation(data: MovedData): Promise<void>;
  /** Never rejects. */
  remove(data: MovedData): Promise<void>;
  emptyHostFolders(data: MovedData): Promise<void>;
}

export interface NodeTransferComponents {
  readonly agent: Pick<AgentDriver, 'core' | 'holds' | 'noteData' | 'volumes'>;
  readonly clock: Clock;
  readonly drafts: MoveDrafts;
}

/** Names no application, because its per-node services stay and keep running. */
export function holdOf(data: MovedData, reason: string): VolumeHold {
  return { ...data, mode: 'stop', application: '', reason };
}

export class NodeTransfer {
  readonly #components: NodeTransferComponents;
  readonly #data: MovedData;
  readonly #queue = new SerialQueue();
  #program = new AbortController();
  #outcome: Promise<void> | null = null;
  #hasEnded = false;
  /** Set while the services are stopped. */
  #resumeServices: (() => void) | null = null;
  /** The steps of the last pass that have succeeded. Null before that pass. */
  #lastPass: MoveOrder['step'][] | null = null;
  #cancelExpiry = () => {};
  #cancelSilence = () => {};

  constructor(components: NodeTransferComponents, data: MovedData) {
    this.#components = components;
    this.#data = data;
  }

  /** Runs the program of a step in place of the previous one, whose link may have gone silent. */
  runProgram(
    { isLastPass, step }: MoveOrder,
    program: (signal: AbortSignal) => Promise<void>,
  ): Promise<void> {
    this.#program.abort(new CodedError('unreachable', 'the pass was restarted'));
    this.#program = new AbortController();
    const { signal } = this.#program;
    this.#outcome = this.#runStep(async () => {
      if (isLastPass && step === 'list' && !this.#resumeServices)
        throw new CodedError('conflict', 'it has restarted the services');
      this.#lastPass = isLastPass ? (this.#lastPass ?? []) : null;
      await program(signal);
      this.#lastPass?.push(step);
    });
    return this.#outcome;
  }

  waitForProgram(): Promise<void> {
    return this.#outcome ?? Promise.reject(new CodedError('unreachable', 'it has restarted'));
  }

  /** Resolves once the services have exited. From now on, the transfer needs heartbeats. */
  stopServices(): Promise<void> {
    this.#requireOpen();
    this.noteHeartbeat();
    return new Promise((resolve, reject) => {
      const keepStopped = () =>
        new Promise<void>((resume) => {
          this.#requireOpen();
          this.#resumeServices = resume;
          resolve();
        });
      const hold = holdOf(this.#data, 'its data is being moved');
      this.#components.agent.holds.run(hold, keepStopped).catch(reject);
    });
  }

  noteHeartbeat(): void {
    this.#cancelSilence();
    if (!this.#hasEnded) this.#cancelSilence = this.#endAfter(moveLimits.silenceMs);
  }

  /** Calls `mark` if the services have been stopped ever since the last pass began. */
  lock(mark: () => Promise<void>): Promise<void> {
    return this.#runStep(() => {
      this.#requireLastPass('list,send');
      return mark();
    });
  }

  install(mark: () => Promise<void>): Promise<void> {
    const { agent, drafts } = this.#components;
    return this.#runStep(async () => {
      this.#requireLastPass('compare,receive');
      await drafts.install(this.#data, mark);
      await agent.volumes.refresh();
    });
  }

  /** Lets the services start, deletes the draft, and refuses all further steps. Never rejects. */
  end(): Promise<void> {
    this.#hasEnded = true;
    this.#cancelSilence();
    this.#program.abort(new CodedError('unreachable', 'the transfer was interrupted'));
    // A lock that is being written takes over before the services are released.
    return this.#queue.run(() => {
      this.#cancelExpiry();
      this.#resumeServices?.();
      return this.#components.drafts.remove(this.#data);
    });
  }

  #runStep(step: () => Promise<void>): Promise<void> {
    return this.#queue.run(async () => {
      this.#requireOpen();
      this.#cancelExpiry();
      try {
        await step();
      } finally {
        this.#cancelExpiry = this.#endAfter(moveLimits.idleDraftMs);
      }
    });
  }

  #endAfter(ms: number): () => void {
    return this.#components.clock.startTimer(ms, () => void this.end());
  }

  #requireOpen(): void {
    if (this.#hasEnded) throw new CodedError('conflict', GAVE_UP);
  }

  #requireLastPass(steps: string): void {
    if (this.#lastPass?.join() !== steps)
      throw new CodedError('conflict', 'the last pass was interrupted');
  }
}
