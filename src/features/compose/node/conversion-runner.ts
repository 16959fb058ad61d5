/**
 * Runs conversion jobs one at a time in a child process, which exits when it is idle (ADR 0020).
 *
 *  - compose/isolated-conversion: A project that gets past the converter's own limits costs the
 *    orchestrator no memory, and delays each other job by at most one timeout.
 */
import { LimitedProcess } from '../../../adapters/shared/linux/limited-process.ts';
import { SerialQueue } from '../../../async/serial-queue.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { Logger } from '../../../ports/logger.ts';
import type { ConversionJob, ConversionResult, ConversionSteps } from '../core/conversion-job.ts';
import { composeLimits } from '../core/limits.ts';

/** Long enough for a dry run and the apply that follows it to share a process. */
const IDLE_MS = 10_000;
const CPU_SECONDS = 900;

export interface ConversionRunnerComponents {
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
}

export class ConversionRunner {
  readonly #components: ConversionRunnerComponents;
  readonly #args: readonly string[];
  readonly #queue = new SerialQueue();
  #process: LimitedProcess | null = null;
  /** The source that the process has received and parsed for its previous job. */
  #sentSource: ConversionJob['source'] | null = null;
  #cancelExit: (() => void) | null = null;
  #isStopped = false;

  /** `args` make Node run the program of conversion-program.ts. */
  constructor(components: ConversionRunnerComponents, args: readonly string[]) {
    this.#components = components;
    this.#args = args;
  }

  /** Concurrent calls take turns with their jobs. Rejects with a CodedError if a job fails. */
  async run<Value>(steps: ConversionSteps<Value>, signal?: AbortSignal): Promise<Value> {
    let step = steps.next();
    while (!step.done) {
      signal?.throwIfAborted();
      const job = step.value;
      step = steps.next(await this.#queue.run(() => this.#runJob(job)));
    }
    return step.value;
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelExit?.();
    this.#process?.end('was stopped');
  }

  async #runJob(job: ConversionJob): Promise<ConversionResult> {
    this.#requireRunning();
    this.#cancelExit?.();
    const child = this.#process?.hasEnded === false ? this.#process : await this.#start();
    const source = job.source === this.#sentSource ? undefined : job.source;
    this.#sentSource = job.source;
    const response = await child.request({ ...job, source });
    this.#requireRunning();
    if (!response.ok) {
      const message = `the converter ${response.error}; try again, or split the project in two`;
      throw new CodedError('invalid_manifest', '', [{ field: '', message }]);
    }
    this.#cancelExit = this.#components.clock.startTimer(IDLE_MS, () => child.end('was idle'));
    return JSON.parse(response.value);
  }

  async #start(): Promise<LimitedProcess> {
    const { clock, logger } = this.#components;
    this.#sentSource = null;
    this.#process = new LimitedProcess(clock, {
      args: this.#args,
      memoryBytes: composeLimits.composeMemoryBytes,
      cpuSeconds: CPU_SECONDS,
      startMs: composeLimits.composeTimeoutMs,
      timeoutMs: composeLimits.composeTimeoutMs,
      outputBytes: composeLimits.composeResultBytes,
      onOutput: (output) => logger.warn({ output }, 'output of the Compose converter'),
    });
    const started = await this.#process.started();
    if (!started.ok) throw new CodedError('unavailable', `the Compose converter ${started.error}`);
    return this.#process;
  }

  #requireRunning(): void {
    if (this.#isStopped) throw new CodedError('unavailable', 'the orchestrator is shutting down');
  }
}
