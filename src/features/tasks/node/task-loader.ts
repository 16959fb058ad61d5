/**
 * Loads the task driver when a node gets its first task. A node that has never had a task loads
 * none of that code.
 */

import type { DiskVerdict } from '../../../core/model/messages/disk-use.ts';
import type { FileBlob } from '../../../core/model/spec/artifact.ts';
import type { LogQuery } from '../../../ports/runtime.ts';
import type { ArtifactUser } from '../../artifacts/node/artifact-loader.ts';
import type { TaskOrders } from '../core/task-messages.ts';
import type { TaskDriver, TaskHost } from './task-driver.ts';

export interface TaskSupport {
  /** Whether the node may have tasks from before a restart. */
  readonly hasTasks: () => boolean;
  readonly open: (host: TaskHost) => Promise<TaskDriver>;
}

export class TaskLoader {
  readonly #support: TaskSupport;
  readonly #host: TaskHost;
  #opening: Promise<TaskDriver> | null = null;
  #driver: TaskDriver | null = null;

  constructor(support: TaskSupport, host: TaskHost) {
    this.#support = support;
    this.#host = host;
  }

  async start(): Promise<void> {
    if (this.#support.hasTasks()) await this.#open();
  }

  isRunning(id: string): boolean {
    return this.#driver?.isRunning(id) ?? false;
  }

  /** The assignments of all tasks whose files are still on disk. */
  get assignments(): Iterable<ArtifactUser> {
    return this.#driver?.assignments ?? [];
  }

  /** The output files that the parent has not recorded. */
  get outputs(): Iterable<FileBlob> {
    return this.#driver?.outputs ?? [];
  }

  received(orders: TaskOrders): void {
    if (this.#driver) this.#driver.received(orders);
    else
      this.#open()
        .then((driver) => driver.received(orders))
        .catch((error) => this.#host.failed(error));
  }

  /** Frees disk space by removing the files of finished tasks. */
  diskFull(): void {
    this.#driver?.diskFull();
  }

  get running(): TaskDriver['running'] {
    return this.#driver?.running ?? [];
  }

  diskChecked(verdict: DiskVerdict): void {
    this.#driver?.diskChecked(verdict);
  }

  /** Call this when services may have freed capacity. */
  capacityChanged(): void {
    this.#driver?.capacityChanged();
  }

  /** Returns null if the node does not have this task's output. */
  logs(id: string, query: LogQuery): AsyncIterable<Uint8Array> | null {
    return this.#driver?.logs(id, query) ?? null;
  }

  async close(): Promise<void> {
    const driver = await this.#opening?.catch(() => null);
    await driver?.close();
  }

  #open(): Promise<TaskDriver> {
    this.#opening ??= this.#support.open(this.#host).then(async (driver) => {
      await driver.start();
      this.#driver = driver;
      return driver;
    });
    return this.#opening;
  }
}
