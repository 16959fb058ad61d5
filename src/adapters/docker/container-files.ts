/** Writes the files that a service declares into its container. */
import { partsOf, requirePath } from '../../core/model/spec/paths.ts';
import type { InstanceFile } from '../../core/model/spec/service.ts';
import type { EngineApi } from './engine/engine-api.ts';

export class ContainerFiles {
  readonly #engine: EngineApi;
  /** The files that this process has written, by container. */
  readonly #present = new Map<string, readonly InstanceFile[]>();

  constructor(engine: EngineApi) {
    this.#engine = engine;
  }

  async put(containerId: string, files: readonly InstanceFile[]): Promise<void> {
    if (files.length === 0 && !this.#present.has(containerId)) return;
    // The archive is unpacked at the root.
    const entries = files.map((file) => ({
      ...file,
      path: partsOf(requirePath(file.path, 'file')).join('/'),
    }));
    await this.#engine.putFiles(containerId, entries);
    this.#present.set(containerId, files);
  }

  /**
   * Updates the files of a running container, and sends SIGHUP if a changed file asks for it.
   * `changedSecrets` have already been written.
   */
  async change(
    containerId: string,
    files: readonly InstanceFile[],
    changedSecrets: readonly InstanceFile[],
  ): Promise<void> {
    const before = this.#present.get(containerId);
    await this.put(containerId, files);
    // After a restart of tendril the previous contents are unknown, so treat all files as
    // unchanged.
    const texts = new Map((before ?? files).map(({ path, text }) => [path, text]));
    const changed = files.filter(({ path, text }) => texts.get(path) !== text);
    if ([...changed, ...changedSecrets].some(({ onChange }) => onChange === 'signal'))
      await this.#engine.signalContainer(containerId, 'SIGHUP');
  }

  forget(containerId: string): void {
    this.#present.delete(containerId);
  }
}
