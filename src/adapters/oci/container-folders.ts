/**
 * Where a container is kept:
 *
 *   INSTANCE/container.json           what later operations need to know, without secrets
 *   INSTANCE/writable/                the container's changes to its image, and its single files
 *   /run/tendril-roots/NAME           the mounted root, where no recursive deletion reaches it
 *   /run/tendril/containers/NODE/     bundles and the OCI runtime's state, always on a tmpfs,
 *                                     because both contain the environment
 *
 *  - oci/start-from-any-state: Nothing here is synced or locked. A start rebuilds whatever is
 *    missing or torn, so a power cut cannot block it.
 */

import { execFile } from 'node:child_process';
import { constants, existsSync, fstatSync, mkdirSync, rmSync, statSync } from 'node:fs';
import { access, open, rmdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import * as z from 'zod/mini';
import { KeyedQueue } from '../../async/keyed-queue.ts';
import { parseJson } from '../../core/base/parse-json.ts';
import { CodedError } from '../../core/model/errors.ts';
import { removeFolder } from '../../io/remove-folder.ts';
import { replaceOrOverwriteSync } from '../../io/replace-file.ts';
import { systemCode } from '../../io/system-code.ts';
import { containerName } from '../shared/containers/container-settings.ts';
import { detachCommandOf } from '../shared/linux/detach-command.ts';
import { createHome, memoryFolders } from '../shared/linux/memory-folders.ts';
import { readOrNull } from '../shared/linux/proc.ts';
import { ContainerRoot } from './container-root.ts';
import { healthPlanSchema } from './health-watch.ts';
import { hostEnvironment } from './monitor.ts';
import { mountOverlay } from './overlay.ts';
import { prepareUpper, retireUpper } from './upper-folder.ts';

export const ROOTS = '/run/tendril-roots';

const stateSchema = z.object({
  /** The OCI runtime that has started the container, whatever is installed later. */
  program: z.string(),
  layers: z.array(z.string()),
  mounts: z.array(z.object({ Source: z.string(), Target: z.string(), ReadOnly: z.boolean() })),
  imageVolumes: z.optional(z.string()),
  health: z.nullable(healthPlanSchema),
  stopSignal: z.int(),
  workingDir: z.string(),
  isReadOnly: z.boolean(),
  /** Whether the program is exempt from file permissions. */
  isRoot: z.boolean(),
});
export type StoredContainer = z.output<typeof stateSchema>;

/** One mount of a container's root, which never becomes that of a later run. */
export interface OpenedRoot {
  readonly root: ContainerRoot;
  /** Whether a restart has mounted the root anew, so files may be missing from this one. */
  isReplaced(): boolean;
  /** Can be slow, because closing the last descriptor of a replaced mount flushes the disk. */
  close(): Promise<void>;
}

/** A copy of files can mount a root while a start replaces it. */
const mounting = new KeyedQueue();

export class ContainerFolders {
  readonly name: string;
  readonly root: string;
  readonly writable: string;
  readonly files: string;
  readonly bundle: string;
  readonly #runtimeState: string;
  readonly #stateFile: string;

  /** `folder` is the folder of the instance, which is named after its id. */
  constructor(node: string, folder: string) {
    const id = basename(folder);
    const memory = createHome(memoryFolders('containers'), node);
    this.name = containerName(node, id);
    this.root = join(ROOTS, this.name);
    this.writable = join(folder, 'writable');
    this.files = join(this.writable, 'files');
    this.bundle = join(memory, 'bundles', id);
    this.#runtimeState = join(memory, 'state', id);
    this.#stateFile = join(folder, 'container.json');
  }

  /** The command of the OCI runtime. Containers share its folder, where crun caches filters. */
  runtimeOf({ program }: StoredContainer): [string, ...string[]] {
    return [program, '--root', dirname(this.#runtimeState)];
  }

  readState(): StoredContainer | undefined {
    return stateSchema.safeParse(parseJson(readOrNull(this.#stateFile) ?? '')).data;
  }

  requireState(): StoredContainer {
    const state = this.readState();
    if (state) return state;
    throw new CodedError('not_found', `container ${this.name}`);
  }

  writeState(state: StoredContainer): void {
    const text = JSON.stringify(state);
    if (readOrNull(this.#stateFile) !== text) replaceOrOverwriteSync(this.#stateFile, text);
  }

  createBundle(): void {
    for (const folder of [this.bundle, dirname(this.#runtimeState)])
      mkdirSync(folder, { recursive: true, mode: 0o700 });
  }

  /** Together with removing the control groups, this does the work of `runc delete`. */
  removeBundle(): void {
    for (const folder of [this.bundle, this.#runtimeState])
      rmSync(folder, { recursive: true, force: true });
  }

  openRoot(): Promise<OpenedRoot> {
    return mounting.run(this.root, async () => {
      const { isReadOnly, layers, mounts } = this.requireState();
      await this.#mount(layers); // needed after a reboot
      const file = await open(this.root, 'r');
      const { fd } = file;
      return {
        root: new ContainerRoot(`/proc/self/fd/${fd}`, mounts, isReadOnly),
        isReplaced: () => statSync(this.root, { throwIfNoEntry: false })?.dev !== fstatSync(fd).dev,
        close: () => file.close(),
      };
    });
  }

  /** Mounts the root anew, so that no descriptor from an earlier run belongs to the mount. */
  remount(layers: readonly string[]): Promise<void> {
    return mounting.run(this.root, async () => {
      if (isMounted(this.root)) await retireUpper(this.writable);
      await this.unmount();
      await this.#mount(layers);
      // An overlay that cannot create its work folder is read-only for as long as it is mounted.
      if ((await access(this.root, constants.W_OK).catch(systemCode)) === 'EROFS')
        throw new CodedError('disk_full', "cannot mount the container's files for writing");
    });
  }

  /** Mounts the root, unless it is mounted. Changes that were made to other layers are dropped. */
  async #mount(layers: readonly string[]): Promise<void> {
    const namesOf = (paths: readonly string[]) => paths.map((path) => basename(path)).join();
    const before = this.readState()?.layers;
    if (!before || namesOf(before) !== namesOf(layers)) {
      await this.unmount();
      if (before) await removeFolder(this.writable);
      rmSync(this.#stateFile, { force: true });
    }
    if (isMounted(this.root)) return;
    mkdirSync(this.root, { recursive: true, mode: 0o700 });
    await prepareUpper(this.writable);
    await mountOverlay(this.root, layers, this.writable);
  }

  /** Calls `use` with the image alone, which no container can change. */
  async withImage(
    layers: readonly string[],
    use: (image: ContainerRoot) => Promise<void>,
  ): Promise<void> {
    mkdirSync(this.#image, { recursive: true, mode: 0o700 });
    try {
      await mountOverlay(this.#image, layers);
      await use(new ContainerRoot(this.#image));
    } finally {
      await unmount(this.#image);
    }
  }

  async unmount(): Promise<void> {
    for (const folder of [this.root, this.#image]) await unmount(folder);
  }

  get #image(): string {
    return `${this.root}+image`;
  }
}

async function unmount(folder: string): Promise<void> {
  if (isMounted(folder)) await runTool(...detachCommandOf(folder));
  // This also detaches the copies in other mount namespaces.
  if (existsSync(folder)) await rmdir(folder);
}

function isMounted(folder: string): boolean {
  return existsSync(folder) && statSync(folder).dev !== statSync(ROOTS).dev;
}

export function runTool(program: string, words: readonly string[]): Promise<void> {
  return new Promise((resolve, reject) => {
    execFile(program, words, { env: hostEnvironment() }, (error, _output, errors) => {
      if (!error) return resolve();
      const code = errors.includes('No space left') ? 'disk_full' : 'runtime_failed';
      reject(
        new CodedError(
          code,
          errors.split('\n', 1)[0] || `${program} failed (${error.code})`,
          [],
          error,
        ),
      );
    });
  });
}
