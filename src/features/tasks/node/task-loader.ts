/**
 * Loads the task driver when a node gets its first task. A node that has never had a task loads
 * none of that code.
 */

import type { DiskVerdict } from '../../../core/model/messages/disk-use.ts';
import type { DesiredMessage } from '../../../core/model/messages/messages.ts';
import type { WorkloadDriver, WorkloadHost } from '../../../drivers/agent/workload-driver.ts';
import type { LogQuery } from '../../../ports/runtime.ts';
import type { TaskDriver } from './task-driver.ts';

export interface TaskSupport {
  /** Whether the node may have tasks from before a restart. */
  readonly hasTasks: () => boolean;
  readonly open: () => Promise<TaskDriver>;
}

export class TaskLoader implements WorkloadDriver {
  readonly #support: TaskSupport;
  readonly #host: WorkloadHost;
  #opening: Promise<TaskDriver> | null = null;
  #driver: TaskDriver | null = null;

  constructor(support: TaskSupport, host: WorkloadHost) {
    this.#support = support;
    this.#host = host;
  }

  async start(): Promise<void> {
    if (this.#support.hasTasks()) await this.#open();
  }

  isRunning(id: string): boolean {
    return this.#driver?.isRunning(id) ?? false;
  }

  received({ tasks: orders }: DesiredMessage): void {
    if (!orders) return;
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

  capacityChanged(): void {
    this.#driver?.capacityChanged();
  }

  holdsChanged(): void {
    this.#driver?.holdsChanged();
  }

  async discover(): Promise<void> {
    await this.start();
    await this.#driver?.discover();
  }

  logs(id: string, query: LogQuery): AsyncIterable<Uint8Array> | null {
    return this.#driver?.logs(id, query) ?? null;
  }

  async close(): Promise<void> {
    const driver = await this.#opening?.catch(() => null);
    await driver?.close();
  }

  #open(): Promise<TaskDriver> {
    this.#opening ??= this.#support.open().then(async (driver) => {
      await driver.start();
      this.#driver = driver;
      return driver;
    });
    return this.#opening;
  }
}
