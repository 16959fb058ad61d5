/** Finds the output of a task, an instance or a removed instance on this node. */

import { sleep } from '../../async/sleep.ts';
import { CodedError } from '../../core/model/errors.ts';
import type { RuntimeName } from '../../core/model/spec/service.ts';
import type { AgentDriver } from '../../drivers/agent/agent-driver.ts';
import type { WorkloadDriver } from '../../drivers/agent/workload-driver.ts';
import { selectLines } from '../../formats/timed-lines.ts';
import type { Clock } from '../../ports/clock.ts';
import type { RemovedOutputs } from '../../ports/removed-outputs.ts';
import type { LogQuery, Runtime } from '../../ports/runtime.ts';

/**
 * While a user follows an instance that has not started yet, its runtime is polled at this
 * interval.
 */
const START_POLL_MS = 250;

export interface NodeLogsComponents {
  readonly clock: Clock;
  readonly removedOutputs: Pick<RemovedOutputs, 'ids' | 'read'>;
  readonly agent: {
    readonly core: Pick<AgentDriver['core'], 'runtimeOf'> & {
      readonly assignments: readonly { readonly id: string }[];
    };
    readonly workloads?: Pick<WorkloadDriver, 'logs'> | undefined;
    runtime(name: RuntimeName): Pick<Runtime, 'logs'>;
  };
}

export class NodeLogs {
  readonly #components: NodeLogsComponents;
  #isClosed = false;

  constructor(components: NodeLogsComponents) {
    this.#components = components;
  }

  /**
   * Streams the output of a task or instance. Throws `not_found` synchronously, so that the HTTP
   * response can still carry that status.
   */
  read(id: string, query: LogQuery): AsyncIterable<Uint8Array> {
    const { agent, removedOutputs } = this.#components;
    const ofWorkload = agent.workloads?.logs(id, query);
    if (ofWorkload) return readIfStarted(ofWorkload);
    if (agent.core.runtimeOf(id) !== undefined) return this.#readAssigned(id, query);
    const removed = removedOutputs.read(id);
    if (removed === null) throw new CodedError('not_found', `instance ${id}`);
    return selectLines([removed], query);
  }

  /** Call it before the runtimes close, which ends their readers. */
  close(): void {
    this.#isClosed = true;
  }

  async *#readAssigned(id: string, query: LogQuery): AsyncGenerator<Uint8Array> {
    const { agent, clock, removedOutputs } = this.#components;
    for (let name = agent.core.runtimeOf(id); name; name = agent.core.runtimeOf(id)) {
      const hasStarted = yield* readIfStarted(agent.runtime(name).logs(id, query));
      // If the stream ended normally, the reader would assume that the instance was removed, and
      // not reconnect.
      if (this.#isClosed) throw new CodedError('unavailable', 'the node is stopping');
      if (hasStarted || !query.follow || query.signal.aborted) return;
      await sleep(clock, START_POLL_MS, query.signal);
    }
    // The instance may have started and exited between two attempts.
    yield* selectLines([removedOutputs.read(id) ?? new Uint8Array(0)], query);
  }
}

/**
 * Yields the instance's output. Returns false if the instance has never started, and is therefore
 * unknown to its runtime.
 */
export async function* readIfStarted(
  logs: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, boolean> {
  try {
    yield* logs;
    return true;
  } catch (error) {
    if (!(error instanceof CodedError) || error.code !== 'not_found') throw error;
    return false;
  }
}
