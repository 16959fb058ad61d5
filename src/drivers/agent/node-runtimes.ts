/**
 * The runtimes of a node: lists their instances, reports exits along with the last output, and
 * detects runtimes that become available after the start.
 */
import { KeyedQueue } from '../../async/keyed-queue.ts';
import type { RecoveredInstance } from '../../core/agent/contract.ts';
import { must } from '../../core/base/assert.ts';
import { CodedError } from '../../core/model/errors.ts';
import { reasonWithOutput } from '../../core/model/messages/messages.ts';
import type { RuntimeName } from '../../core/model/spec/service.ts';
import type { Logger } from '../../ports/logger.ts';
import type { RemovedOutputs } from '../../ports/removed-outputs.ts';
import type { Runtime, RuntimeExit, RuntimeListener } from '../../ports/runtime.ts';
import { logDefect } from '../log-defect.ts';
import type { OutputReader } from './output-reader.ts';

export interface NodeRuntimesComponents {
  readonly logger: Logger;
  /** All runtimes that this node supports, available or not. */
  readonly runtimes: readonly Runtime[];
  readonly output: OutputReader;
  readonly removedOutputs: Pick<RemovedOutputs, 'keep'>;
}

export interface NodeRuntimesListener extends RuntimeListener {
  /** Called before `appeared`, so that no runtime is offered before its guards are known. */
  appearing(runtime: Runtime): Promise<void>;
  /** Called when `runtime` has become available, with the instances that it already had. */
  appeared(runtime: RuntimeName, found: readonly RecoveredInstance[]): void;
  failed(error: Error): void;
}

export class NodeRuntimes {
  readonly #components: NodeRuntimesComponents;
  readonly #listener: NodeRuntimesListener;
  readonly #runtimes: ReadonlyMap<RuntimeName, Runtime>;
  readonly #available = new Set<RuntimeName>();
  /** Exits that are about to be reported, by instance. */
  readonly #exits = new KeyedQueue();

  constructor(components: NodeRuntimesComponents, listener: NodeRuntimesListener) {
    this.#components = components;
    this.#listener = listener;
    this.#runtimes = new Map(components.runtimes.map((runtime) => [runtime.name, runtime]));
  }

  get(name: RuntimeName): Runtime {
    return must(this.#runtimes.get(name), `runtime ${name}`);
  }

  /** Returns undefined if the runtime has never been available. */
  find(name: RuntimeName): Runtime | undefined {
    return this.#available.has(name) ? this.#runtimes.get(name) : undefined;
  }

  /** Pings the runtime's daemon, unless it has never been available and `isNeeded` is false. */
  ping(name: RuntimeName, isNeeded: boolean): Promise<void> | undefined {
    return isNeeded || this.#available.has(name) ? this.#runtimes.get(name)?.ping?.() : undefined;
  }

  /** Opens all runtimes. Returns the instances of those that `detected` names. */
  async open(detected: readonly RuntimeName[]): Promise<readonly RecoveredInstance[]> {
    const { output, removedOutputs } = this.#components;
    const found: RecoveredInstance[] = [];
    for (const runtime of this.#runtimes.values()) {
      await runtime.open({
        exited: (id, exit) => this.#exited(runtime, id, exit),
        keepOutput: (id) => output.keep(runtime, id, removedOutputs),
      });
      const instances = detected.includes(runtime.name) ? await this.#list(runtime) : null;
      if (instances === null) continue;
      this.#available.add(runtime.name);
      found.push(...instances);
    }
    return found;
  }

  /**
   * Resolves when the earlier exits of the instance have been reported, so that they are not
   * mistaken for exits of its next run.
   */
  async exitsReported(id: string): Promise<void> {
    await this.#exits.run(id, async () => undefined);
  }

  /** Looks for the missing runtimes. After a boot, Docker may become available after tendril. */
  async detectMissing(): Promise<void> {
    for (const runtime of this.#runtimes.values()) {
      if (this.#available.has(runtime.name)) continue;
      const { available, detail } = await runtime.detect();
      if (available) await this.#listener.appearing(runtime);
      const found = available ? await this.#list(runtime) : null;
      if (found === null) continue;
      this.#components.logger.info({ runtime: runtime.name, detail }, 'runtime is available');
      this.#available.add(runtime.name);
      this.#listener.appeared(runtime.name, found);
    }
  }

  #exited(runtime: Runtime, id: string, exit: RuntimeExit): void {
    const report = async () => {
      const message = await this.#components.output.readMessage(runtime, id);
      this.#listener.exited(id, { ...exit, reason: reasonWithOutput(exit.reason, message) });
    };
    this.#exits.run(id, report).catch((error) => this.#listener.failed(error));
  }

  /** Returns null if the runtime does not respond, in which case it counts as missing. */
  async #list(runtime: Runtime): Promise<readonly RecoveredInstance[] | null> {
    const { logger } = this.#components;
    try {
      return (await runtime.list()).map((instance) => ({ ...instance, runtime: runtime.name }));
    } catch (error) {
      if (!(error instanceof CodedError)) logDefect(logger, error, `list of ${runtime.name}`);
      logger.warn({ runtime: runtime.name, problem: String(error) }, 'instances cannot be listed');
      return null;
    }
  }
}
