/** Loads the code of live migrations when this node first needs it (ADR 0032). */
import { join } from 'node:path';
import { NativeInstance } from '../../../adapters/shared/supervisor/instance.ts';
import type { Runtime } from '../../../ports/runtime.ts';
import type { NodeMigrations, NodeMigrationsComponents } from './node-migrations.ts';

export interface MigrationLoaderComponents
  extends Pick<NodeMigrationsComponents, 'clock' | 'connections' | 'logger'> {
  readonly vmRuntime: () => Runtime;
}

export class MigrationLoader {
  readonly #components: MigrationLoaderComponents;
  readonly #directory: string;
  #loading: Promise<NodeMigrations> | null = null;

  /** `directory` is the folder that holds this machine's instances. */
  constructor(components: MigrationLoaderComponents, directory: string) {
    this.#components = components;
    this.#directory = directory;
  }

  load(): Promise<NodeMigrations> {
    this.#loading ??= this.#load();
    return this.#loading;
  }

  async close(): Promise<void> {
    await (await this.#loading)?.close();
  }

  async #load(): Promise<NodeMigrations> {
    const { NodeMigrations } = await import('./node-migrations.ts');
    const { openQemuMachine } = await import('../../../adapters/native/vm/qemu-machine.ts');
    const runtime = this.#components.vmRuntime();
    const isRunning = async (id: string) =>
      (await runtime.list()).some((found) => found.id === id && found.running);
    return new NodeMigrations({
      ...this.#components,
      endMachine: (id) => runtime.stop(id, 0),
      openMachine: (id) => {
        const { folders } = new NativeInstance(join(this.#directory, runtime.name), id);
        return openQemuMachine(this.#components.clock, folders, () => isRunning(id));
      },
    });
  }
}
