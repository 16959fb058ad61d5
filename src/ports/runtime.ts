/**
 * A runtime starts and stops instances on a node. docs/reference/runtimes.md lists the adapters.
 * The conformance suite is test/conformance/runtime.ts.
 *
 * Every adapter guarantees the following, except where src/core/model/spec/runtime-abilities.ts
 * says that it cannot:
 *  - runtime/idempotent-start: `start` is idempotent: if an instance with this id is already
 *    running, no second one starts.
 *  - runtime/survive-restart: Instances keep running when this program exits. After a restart,
 *    `list` returns both running instances and those that have exited in the meantime.
 *  - runtime/report-exit-once: `exited` is called once for each instance that exits by itself, and
 *    never for one that `stop` has terminated.
 *  - runtime/graceful-stop: `stop` sends SIGTERM, waits for the grace period, then sends SIGKILL.
 *    It resolves when no process of the instance is running, and immediately for an unknown id. For
 *    a guest, its power button replaces SIGTERM.
 *  - runtime/keep-output: An instance's output is kept up to `limits.instanceLogBytes`, even while
 *    this program is not running. While this program runs, line timestamps are accurate to about a
 *    second.
 *  - runtime/clean-failure: Expected failures, such as a missing command or image, reject with a
 *    `CodedError`. A failed start leaves no process behind.
 *  - runtime/passive-port-check: `closedPorts` makes no connection to the instance. If it cannot
 *    see the ports, it reports none as closed. Only the ports of a guest need a connection, which
 *    sends nothing.
 *  - runtime/provide-files: `start` writes the files of the spec before the program starts.
 *    `changeFiles` writes the files whose content differs, and sends SIGHUP if one of them says
 *    `signal`. `start` also provides the artifacts. The instance can read and execute them, and
 *    never changes their sources.
 *  - runtime/no-secrets-on-disk: The adapter writes no secret to a disk, and no error contains one.
 *  - runtime/execute-as-program: `execute` runs a command like the instance's program: with the
 *    same user, working directory, environment and control groups, and with no further rights. When
 *    `signal` aborts or the instance exits, all processes of the command are killed.
 *  - runtime/find-listener: `listeningProcess` returns a process of the instance in whose network
 *    namespace the program listens, and the ports as seen there. If a proxy may forward connections
 *    to the instance, it also returns where that proxy listens.
 *  - runtime/keep-note: If an instance was started with a note, `list` returns the note with it. If
 *    the instance has exited, its exit code is known, even if this program was not running at the
 *    time.
 *  - runtime/read-as-program: `readFile` returns only what the program itself could read as a file
 *    there. It follows no link that the program has created.
 *  - runtime/resolve-hosts: The program and the commands of `execute` can resolve the names in
 *    `network.hosts`, unless the service has `isolation: none`. `admit` is called before the
 *    program starts.
 *  - runtime/mount-volumes: The instance finds its volumes at their paths, and its user can write
 *    to them. `remove` leaves them as they are. In a container, an empty volume first gets the
 *    files the image has at its path, and the owner and mode of that folder unless it belongs to
 *    root. With `accessFromImage` that also applies to root, so it may be unwritable. A volume
 *    with `noCopy` or `subpath` gets nothing from the image.
 *  - runtime/command-streams: With `streams`, a command reads its input to the end, and its
 *    standard error is separate. In a terminal it has the given size and type, and Ctrl-C
 *    interrupts it.
 *  - runtime/measure-all-processes: `measure` counts all processes of the instance, including those
 *    of its commands.
 *  - runtime/archive-as-user: `archives` reads and writes only files that the user of the instance
 *    may read and write.
 *  - runtime/stage-downloads: After `stage`, `start` needs no download. `stage` starts nothing and
 *    leaves no instance.
 */

import type { Assignment, Endpoint } from '../core/model/messages/messages.ts';
import type { FolderFile } from '../core/model/spec/artifact.ts';
import type { SecretContents } from '../core/model/spec/secrets.ts';
import type { PortSpec, RuntimeName } from '../core/model/spec/service.ts';
import type { ClaimedDevices } from './devices.ts';
import type { LocalImage } from './local-image.ts';
import type {
  Client,
  ContainerBridge,
  ContainerClient,
  EngineTopology,
  SourceFilter,
} from './network-rules.ts';
import type { FileOwner, WrittenSecrets } from './secret-files.ts';
import type { PlacedVolume } from './volume-folders.ts';

export interface Detection {
  readonly available: boolean;
  /**
   * Human-readable: the runtime's version if it is available, otherwise the reason why it is not.
   */
  readonly detail: string;
  /**
   * A warning for the node's administrator, for example that instances can read tendril's files.
   */
  readonly warning?: string;
  /** Set if the kernel does not limit the memory of the runtime's instances. */
  readonly lacksMemoryLimits?: boolean;
  /** Set if the runtime's instances run as the same user as tendril. */
  readonly isUnisolated?: true;
}

/** The decrypted secrets of an instance, and their place in memory (see `SecretFiles`). */
export interface InstanceSecrets extends SecretContents {
  writeFiles(owner: FileOwner | null): WrittenSecrets;
  createFolder(): string;
}

/** A file or folder on this machine that an instance finds at `path`. */
export interface PlacedArtifact {
  /**
   * Where the instance sees the volume: relative to the working folder of a process, or absolute in
   * a container.
   */
  readonly path: string;
  readonly source: string;
  /** Only for the seed of a volume, which the volume hook removes before a start: its files. */
  readonly seedFiles?: readonly FolderFile[] | undefined;
}

/** What an instance may reach, and who may reach it (ADR 0040). */
export interface InstanceNetwork {
  /** Addresses by name, for the `/etc/hosts` of the instance. */
  readonly hosts: Readonly<Record<string, string>>;
  /**
   * Sets the firewall rules. Must be called again when the client's address changes. Rejects if a
   * port cannot be closed, and the program must not run then.
   */
  admit(client: Client): Promise<void>;
}

export interface StartRequest {
  readonly assignment: Assignment;
  /** Sets the filter until the instance is removed. Resolves to false if the node cannot. */
  readonly filterSources?: (filter: SourceFilter) => Promise<boolean>;
  /** Undefined if the instance has none. */
  readonly artifacts?: readonly PlacedArtifact[] | undefined;
  /** Set if the spec has an `imageDigest`. Otherwise the engine provides the image. */
  readonly image?: LocalImage | undefined;
  /** Folders that outlive the instance. Undefined if it has none. */
  readonly volumes?: readonly PlacedVolume[] | undefined;
  /**
   * Returns the folder in which the service keeps the data of its image's `VOLUME`s. Call it only
   * if the image has any. If undefined, that data is deleted with the instance.
   */
  readonly placeImageVolumes?: ((paths: readonly string[]) => Promise<string>) | undefined;
  /** The devices that the adapter lets the instance's user open. Undefined if there are none. */
  readonly devices?: ClaimedDevices | undefined;
  /** Undefined if the instance has none. */
  readonly secrets?: InstanceSecrets | undefined;
  /**
   * The socket through which the instance accesses its objects. Undefined if there is none, or if a
   * container gets it among its artifacts.
   */
  readonly socket?: { allow(owner: FileOwner): void } | undefined;
  /**
   * Undefined if the instance uses no services and has no closed port, or if firewall rules cannot
   * be set on this machine.
   */
  readonly network?: InstanceNetwork | undefined;
  /** The chosen host ports, by port name. */
  readonly hostPorts: Readonly<Record<string, number>>;
  /** The address of the node, for the endpoints of the instance. */
  readonly address: string;
  /**
   * Set for a program that runs to completion, whose owner needs its outcome after a restart
   * (runtime/keep-note).
   */
  readonly note?: string | undefined;
  /** Called before a step that may take long, such as `pulling busybox`. */
  readonly onProgress?: ((step: string) => void) | undefined;
  /** Called if the instance starts, but part of its spec could not be honoured. */
  readonly onWarning?: ((warning: string) => void) | undefined;
}

export type StageRequest = Pick<
  StartRequest,
  'assignment' | 'artifacts' | 'image' | 'secrets' | 'onProgress' | 'onWarning'
> & {
  /**
   * A dry run of `placeImageVolumes` for an image with `VOLUME`s. It rejects in the same cases, but
   * creates nothing.
   */
  readonly checkImageVolumes?: ((paths: readonly string[]) => Promise<void>) | undefined;
};

export interface FoundInstance {
  readonly id: string;
  readonly running: boolean;
  readonly exitCode: number | null;
  readonly endpoints: readonly Endpoint[];
  readonly note?: string | undefined;
}

export interface ListeningProcess {
  readonly pid: number;
  readonly ports: readonly number[];
  readonly proxy?: ListeningProxy | undefined;
}

/**
 * A program on this machine that accepts connections and forwards them to an instance, such as
 * docker-proxy.
 */
export interface ListeningProxy {
  /** A process in whose network namespace the proxy listens. */
  readonly pid: number;
  readonly ports: readonly number[];
  /** The source address of the forwarded connections, as the instance sees it. */
  readonly address: string;
}

export interface RuntimeExit {
  readonly exitCode: number | null;
  /** Human-readable, such as `exited with code 1` or `killed by SIGKILL (out of memory)`. */
  readonly reason: string;
  /**
   * Set if something else asked the program to stop, or may have, such as an engine that shuts
   * down. The exit code then says nothing about the program's work.
   */
  readonly isInterrupted?: true;
}

/** The result of a container's own health check. `output` is that of the latest check. */
export interface EngineHealth {
  readonly status: 'none' | 'starting' | 'healthy' | 'unhealthy';
  readonly output: string;
}

export interface LogQuery {
  readonly follow: boolean;
  /** How many trailing lines to return. Defaults to the whole output. */
  readonly tailLines?: number | undefined;
  /** Only lines that were written at this time or later. */
  readonly sinceMs?: number | undefined;
  /** Each line begins with its time (src/formats/timed-lines.ts). */
  readonly timestamps?: boolean | undefined;
  /** Returns only the output of earlier runs that have exited. Cannot be combined with `follow`. */
  readonly previous?: boolean | undefined;
  /** Only the lines that match this pattern. The node applies it, not the runtime. */
  readonly grep?: string | undefined;
  readonly ignoreCase?: boolean | undefined;
  /** Called if the selected output may have begun earlier than what the runtime still has. */
  readonly onDiscarded?: (() => void) | undefined;
  readonly signal: AbortSignal;
  /**
   * Aborts when the program has exited for good, which also ends `follow` after the last output.
   */
  readonly ended?: AbortSignal | undefined;
}

export interface CommandRequest {
  /** The program and its arguments. No shell interprets them. */
  readonly command: readonly string[];
  /** The secrets of the instance. */
  readonly secrets?: InstanceSecrets | undefined;
  /** Terminates the command. */
  readonly signal: AbortSignal;
  /** If undefined, the command has no input and `output` includes its standard error. */
  readonly streams?: CommandStreams | undefined;
  /**
   * Runs the command even if the program has stopped, if the runtime is able to. The command has
   * the program's limits, and is killed when the instance starts or is removed.
   */
  readonly mayBeStopped?: boolean | undefined;
}

export interface TerminalSize {
  readonly rows: number;
  readonly columns: number;
}

export interface TerminalSpec extends TerminalSize {
  /** The value of `TERM`. */
  readonly type: string;
}

/** The streams that connect a command to an interactive user. */
export interface CommandStreams {
  /** The runtime stops reading while the command accepts no more input. */
  readonly input: AsyncIterable<Uint8Array>;
  /** Receives the standard error. The command may block until this resolves. */
  readonly writeErrors: (bytes: Uint8Array) => Promise<void>;
  /** If set, the command runs in a terminal, which merges standard error into the output. */
  readonly terminal?: TerminalSpec | undefined;
}

export interface RunningCommand {
  /** Read this or abort the command: until then, the command and `exit` may block. */
  readonly output: AsyncIterable<Uint8Array>;
  /** Resolves when the command has exited and its output is closed. Never rejects. */
  readonly exit: Promise<RuntimeExit>;
  /** Only set for a command in a terminal. */
  readonly resize?: ((size: TerminalSize) => void) | undefined;
}

export interface InstanceUse {
  /** The cumulative CPU time. Only the difference between two values is meaningful. */
  readonly cpuMs: number;
  readonly memoryBytes: number;
}

/** Where an instance stores files on this machine. */
export interface WritablePlace {
  /** The folder to measure. If `bytes` is set, this can be any path on the same disk. */
  readonly path: string;
  /** Set if the runtime knows the size. */
  readonly bytes?: number;
  /**
   * Set for a host folder, which only counts towards disk usage if it is on the same disk as the
   * data directory and does not contain that directory.
   */
  readonly isHostFolder?: boolean;
}

/**
 * Reads and writes an instance's files as tar archives. Relative paths are resolved against its
 * working directory.
 */
export interface InstanceArchives {
  isFolder(path: string): Promise<boolean>;
  /** Streams `path` as a tar archive, whose first entry is the file or folder itself. */
  read(path: string): AsyncIterable<Uint8Array>;
  write(folder: string, archive: AsyncIterable<Uint8Array>): Promise<void>;
}

export interface RuntimeListener {
  exited(id: string, exit: RuntimeExit): void;
  /** Called before the runtime deletes the output of an instance that stays. Never rejects. */
  keepOutput?(id: string): Promise<void>;
}

export interface Runtime {
  readonly name: RuntimeName;
  detect(): Promise<Detection>;
  /**
   * Checks anew whether a container can escape through a program of this runtime. Resolves to what
   * completes "upgrade", such as `runc 1.1.5 to 1.3.3`.
   */
  findUnsafeProgram?(): Promise<string | undefined>;
  /** Whether the executable that `detect` has found still exists. Starts no program. */
  isInstalled?(): boolean;
  /** For a runtime that depends on a daemon: rejects, or stays pending, while that is down. */
  ping?(): Promise<void>;
  /** Called once, before all other calls except `networkClient`. */
  open(listener: RuntimeListener): Promise<void>;
  /**
   * Lists this node's instances in the runtime, running or not, but not those of other nodes on the
   * same machine. From now on, the listener is notified when a running one exits.
   */
  list(): Promise<readonly FoundInstance[]>;
  /**
   * Prepares an instance without starting it. Only implemented by runtimes that have their own
   * downloads or mounts to check. Rejects in the same cases as `start`.
   */
  stage?(request: StageRequest): Promise<void>;
  /** Resolves with the endpoints once the process runs. */
  start(request: StartRequest): Promise<readonly Endpoint[]>;
  /**
   * Returns the `ports` (TCP ports of a started instance) on which nothing is listening yet, in a
   * human-readable form such as `http (tcp/31234)`.
   */
  closedPorts(id: string, ports: readonly PortSpec[]): Promise<readonly string[]>;
  /**
   * Returns the `ports` that accept connections from outside a container, without connecting to
   * them. Null if they cannot be seen.
   */
  openPorts?(id: string, ports: readonly PortSpec[]): Promise<readonly PortSpec[] | null>;
  /** Returns the result of `health.engine`. Rejects if the instance is not running. */
  engineHealth?(id: string): Promise<EngineHealth>;
  /**
   * Finds the process that listens on the service's `ports`. Returns null if the instance is not
   * running on this machine.
   */
  listeningProcess(id: string, ports: readonly PortSpec[]): Promise<ListeningProcess | null>;
  /**
   * Updates the files of a started instance to those in `assignment` and `secrets`. Resolves to
   * false if that needs a restart.
   */
  changeFiles(assignment: Assignment, secrets?: InstanceSecrets): Promise<boolean>;
  /**
   * Runs a command in the running instance that `assignment` describes. Rejects if the command
   * cannot be started.
   */
  execute(assignment: Assignment, request: CommandRequest): Promise<RunningCommand>;
  /** Returns the instance's resource usage, or null if it is not running. */
  measure(id: string): Promise<InstanceUse | null>;
  /**
   * Lists where the instance stores files, excluding its volumes, host folders and output. Also
   * works for a stopped instance.
   */
  writablePlaces?(id: string): Promise<readonly WritablePlace[]>;
  /**
   * Gives access to the files of an instance that is stopped, or may not have `sh` or `tar`.
   * `signal` aborts any transfers.
   */
  archives?(id: string, signal: AbortSignal): Promise<InstanceArchives>;
  stop(id: string, graceMs: number): Promise<void>;
  /** Terminates the instance if it is running, and deletes its files, container and logs. */
  remove(id: string): Promise<void>;
  /**
   * The output of the instance, oldest first, as bytes with line endings. With `follow`, the stream
   * continues until the instance is removed or `signal` aborts.
   */
  logs(id: string, query: LogQuery): AsyncIterable<Uint8Array>;
  /**
   * Reads a file written by a program that has exited. Rejects with `not_found`
   * (runtime/read-as-program).
   */
  readFile(id: string, path: string): AsyncIterable<Uint8Array>;
  /**
   * Returns the address at which instances with their own network reach programs on this machine.
   */
  hostAddress?(): Promise<string>;
  /**
   * Returns the bridge network that this runtime's instances are attached to, or null if it has no
   * IPv4 addresses.
   */
  bridge?(): Promise<ContainerBridge | null>;
  topology?(): Promise<EngineTopology>;
  /**
   * Only for a runtime whose instances keep the name servers that the machine had at their start.
   * Sends the queries for each key of `redirects` to its value, and replaces earlier redirects.
   * Resolves to false if that is not possible for this instance.
   */
  redirectNameServers?(id: string, redirects: ReadonlyMap<string, string>): Promise<boolean>;
  /**
   * Returns the firewall identity of an instance that has its own address, or null if it is not
   * running.
   */
  networkClient?(id: string): Promise<ContainerClient | null>;
  /**
   * Returns the user id that owns all sockets of a running instance in this machine's network, or
   * null if the instance can change its user.
   */
  socketOwner?(id: string): number | null;
  /** Releases this process's resources. The instances keep running. */
  close(): Promise<void>;
}
