/** Finds the child that has the output of an instance or a task, and reads it from there. */

import { Readable } from 'node:stream';
import { sleep } from '../../async/sleep.ts';
import type { Scope } from '../../core/access/principal.ts';
import { scopeOfInstance } from '../../core/access/scopes.ts';
import { assignmentIdOf } from '../../core/base/ids.ts';
import { limits } from '../../core/base/limits/limits.ts';
import { CodedError } from '../../core/model/errors.ts';
import { READ_LOGS, READ_MATCHES } from '../../core/model/messages/logs-call.ts';
import type { InstanceRecord } from '../../core/orchestrator/state/records.ts';
import { instanceToRead } from '../../core/orchestrator/views/views.ts';
import type { CallNode, NodeCallOptions } from '../../io/node-client.ts';
import type { Clock } from '../../ports/clock.ts';
import type { LogQuery } from '../../ports/runtime.ts';
import type { OrchestratorDriver } from './orchestrator-driver.ts';

/**
 * How often to look for a replacement while a user follows the output of an instance that has no
 * running copy.
 */
const NEXT_COPY_POLL_MS = 250;

type OutputQuery = LogQuery & Pick<NodeCallOptions, 'headersFor'>;

export interface OutputSource {
  /** The child that has the output, or null if the workload has not started. */
  readonly child: string | null;
  /** The workload's id at that child. */
  readonly id: string;
  /** The path from this child to the node, if the child may no longer know it. */
  readonly node: string | undefined;
  /** The scope in which a user needs permission to read logs. */
  readonly scope: Scope;
}

export interface OutputHooks {
  /**
   * Locates the output of a workload that is not an instance, on each of its nodes. Returns none if
   * `id` is not the feature's. `node` is the path to the node, if the user gave one.
   */
  findOutputs?(id: string, node: string | undefined): readonly OutputSource[];
}

export interface InstanceOutputsComponents {
  readonly hooks: readonly OutputHooks[];
  readonly clock: Clock;
  readonly driver: OrchestratorDriver;
  readonly callNode: CallNode;
}

export class InstanceOutputs {
  readonly #components: InstanceOutputsComponents;

  constructor(components: InstanceOutputsComponents) {
    this.#components = components;
  }

  /**
   * Opens the output of an instance or a task. `node` is the path to the node of a finished task.
   * `isReadable` hides the workloads that the user may not see, such as those of the parent.
   */
  async read(
    id: string,
    options: OutputQuery,
    node?: string,
    isReadable: (scope: Scope) => boolean = () => true,
  ): Promise<Readable> {
    const { clock, driver, hooks } = this.#components;
    const { core } = driver;
    const sources = hooks
      .flatMap((feature) => feature.findOutputs?.(id, node) ?? [])
      .filter(({ scope }) => isReadable(scope));
    const open = async (source: OutputSource) => {
      if (source.child === null) throw new CodedError('unavailable', `${id} has not started yet`);
      return this.#logsOf(source.child, source.id, options, source.node);
    };
    if (sources.length > 1) return Readable.from(joinOutputs(sources, open, options.signal));
    if (sources[0]) return open(sources[0]);
    const instance = instanceToRead(id, core.viewContext(clock.nowMs()));
    if (!instance || !isReadable(scopeOfInstance(instance.id)))
      return this.#removedLogs(id, options, isReadable);
    if (instance.child === null)
      throw new CodedError('unavailable', `${instance.id} has not been placed yet`);
    const logs = await this.#logsOf(instance.child, instance.id, options);
    const isOfParent = instance.id !== id;
    return isOfParent && options.follow
      ? Readable.from(this.#followCopies(instance, logs, options))
      : logs;
  }

  /**
   * Streams the output of a parent's instance across its successive copies. A cluster replaces the
   * copy when it moves or updates the instance, while the parent keeps using the same id.
   */
  async *#followCopies(
    first: InstanceRecord,
    logs: Readable,
    options: OutputQuery,
  ): AsyncGenerator<Uint8Array> {
    yield* logs;
    let copy = await this.#nextCopy(first, options.signal);
    for (; copy?.child; copy = await this.#nextCopy(copy, options.signal))
      yield* await this.#logsOf(copy.child, copy.id, { ...options, tailLines: undefined });
  }

  /**
   * Waits until a node has the copy that replaces `ended`, and returns it. Resolves with null if
   * there will be none.
   */
  async #nextCopy(ended: InstanceRecord, signal: AbortSignal): Promise<InstanceRecord | null> {
    const { clock, driver } = this.#components;
    while (!signal.aborted) {
      const { observations, state } = driver.core.viewContext(clock.nowMs());
      const assignment = state.assignmentOf(ended);
      if (!assignment || assignment.removal) break;
      // If there is a copy on each node, keep following the same node.
      const copy = state
        .instancesOfAssignment(assignment.id)
        .find(({ leaving, lost, place }) => leaving === null && !lost && place === ended.place);
      if (copy?.id === ended.id) break;
      if (copy && observations.reportOf(copy)) return copy;
      await sleep(clock, NEXT_COPY_POLL_MS, signal);
    }
    return null;
  }

  async #logsOf(
    child: string,
    instance: string,
    options: OutputQuery,
    node?: string,
  ): Promise<Readable> {
    const { callNode, driver } = this.#components;
    const { follow, grep, ignoreCase, previous, sinceMs, tailLines: tail, timestamps } = options;
    const selection = { follow, tail, sinceMs, timestamps, previous, grep, ignoreCase };
    const isNode = driver.core.state.children.get(child)?.record.kind !== 'cluster';
    const call = grep !== undefined && isNode ? READ_MATCHES : READ_LOGS;
    return Readable.from(
      await callNode(child, call, { id: instance, ...selection, node }, options),
    );
  }

  /**
   * Reads the output of a removed instance from its former node, which keeps the last output for a
   * day.
   */
  async #removedLogs(
    id: string,
    options: OutputQuery,
    isReadable: (scope: Scope) => boolean,
  ): Promise<Readable> {
    const placed = this.#components.driver.core.state.decisions
      .list(limits.decisionRecords)
      .filter(({ instance }) => instance === id || assignmentIdOf(instance) === id)
      .findLast(({ instance }) => isReadable(scopeOfInstance(instance)));
    try {
      if (placed) return await this.#logsOf(placed.choice, placed.instance, options);
    } catch (error) {
      if (!(error instanceof CodedError) || error.code !== 'not_found') throw error;
    }
    if (!placed) throw new CodedError('not_found', `instance ${id}`);
    const message = 'it has written nothing, or its node deleted the output after a day';
    throw new CodedError('not_found', `the output of ${id}`, [{ field: '', message }]);
  }
}

/** Yields one output after the other, each below the name of its node, as tail(1) does. */
async function* joinOutputs(
  sources: readonly OutputSource[],
  open: (source: OutputSource) => Promise<Readable>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  let isMidLine = false;
  const lineOf = (text: string) => Buffer.from(`${isMidLine ? '\n' : ''}${text}\n`);
  for (const source of sources) {
    yield lineOf(`==> ${[source.child, source.node].filter(Boolean).join('/')} <==`);
    isMidLine = false;
    try {
      for await (const bytes of await open(source)) {
        yield bytes;
        if (bytes.length > 0) isMidLine = bytes.at(-1) !== 0x0a;
      }
    } catch (error) {
      // One node that is offline must not hide the output of the others.
      if (!(error instanceof CodedError) || signal.aborted) throw error;
      yield lineOf(`[tendril: ${error.message}]`);
      isMidLine = false;
    }
  }
}
