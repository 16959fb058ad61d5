import type { Assignment } from '../../core/model/messages/messages.ts';
import type { PortSpec, RuntimeName } from '../../core/model/spec/service.ts';
import type { Detection, RuntimeExit, StartRequest } from '../../ports/runtime.ts';
import type { InstanceFolders, NativeInstance } from '../shared/supervisor/instance.ts';
import type { FileView } from './linux/executable.ts';
import type { ServiceUser } from './linux/service-user.ts';

/** A validated command. Its paths are absolute and refer to the instance's mount namespace. */
export interface Launch {
  readonly executable: string;
  readonly args: readonly string[];
  readonly workingDir: string;
  /** Replaces the environment of the spec. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Supplementary groups for the instance's user. */
  readonly groups?: readonly number[];
  /** Replaces the memory limit of the spec. */
  readonly memoryBytes?: number;
}

/** The user of an instance, and the instance's folders inside its mount namespace. */
export interface RunAs extends FileView {
  readonly folders: InstanceFolders;
  /** Where the instance sees a volume. */
  volumePath(source: string): string;
}

export const NATIVE_RUNTIMES = [
  'process',
  'python',
  'javascript',
  'vm',
  'wasm',
] as const satisfies readonly RuntimeName[];

/** Turns an assignment into a command. Each native runtime has its own launcher. */
export interface Launcher {
  readonly name: (typeof NATIVE_RUNTIMES)[number];
  /**
   * Returns what the node lacks, or null. Must not start a program, because nodes call it
   * repeatedly.
   */
  findMissing?(): string | null;
  /** The program that the last detection has found, or null. Undefined if none is needed. */
  readonly executable?: string | null;
  /** Detects support for instances that run as `user`, or as tendril's user if it is null. */
  detect(user: ServiceUser | null): Promise<Detection>;
  /** Rejects with a CodedError when the node cannot execute the command. */
  prepare(assignment: Assignment, runAs: RunAs, request: StartRequest): Promise<Launch>;
  /**
   * Asks the instance to shut down, in place of SIGTERM. `signal` aborts when the instance has
   * exited or its grace period is over.
   */
  askToStop?(folders: InstanceFolders, signal: AbortSignal): Promise<void>;
  /**
   * Returns the ports on which the program is not listening. Implemented by launchers whose process
   * listens on the program's behalf, and called only while the instance is running.
   */
  closedPorts?(instance: NativeInstance, ports: readonly PortSpec[]): Promise<readonly string[]>;
  /**
   * Translates the exit of the launched process into the program's exit, for launchers where the
   * two codes differ.
   */
  explainExit?(exit: RuntimeExit, folders: InstanceFolders): RuntimeExit;
  /**
   * Limits the size of the files that the launched process writes besides its output. Called
   * whenever the output's size is checked.
   */
  trimFiles?(folders: InstanceFolders): void;
}

/**
 * A launcher that loads its code at the first start, so that an idle node does not keep it in
 * memory.
 */
export function lazyLauncher(
  name: Launcher['name'],
  detect: Launcher['detect'],
  load: () => Promise<Launcher['prepare']>,
): Launcher {
  let loaded: ReturnType<typeof load> | null = null;
  return {
    name,
    detect,
    prepare: async (...request) => {
      loaded ??= load();
      return (await loaded)(...request);
    },
  };
}
