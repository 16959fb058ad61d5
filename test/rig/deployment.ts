/**
 * A whole deployment of real processes on loopback: one root, its clusters, their nodes, each with
 * its own data directory and certificate, in a temporary directory. Every process can be stopped,
 * killed, frozen and started again, and with `wires` every child's link to its parent can be
 * stalled, refused and healed.
 */
import { execFile } from 'node:child_process';
import { chmod, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { claimedIds, releaseId } from '../../src/adapters/native/linux/service-user.ts';
import { Nftables } from '../../src/adapters/nftables/nftables.ts';
import { containerName } from '../../src/adapters/shared/containers/container-settings.ts';
import {
  SUBPATHS_FOLDER,
  unmountSubpaths,
} from '../../src/adapters/shared/containers/container-subpaths.ts';
import { memoryFolders, removeFolders } from '../../src/adapters/shared/linux/memory-folders.ts';
import { signalProcess } from '../../src/adapters/shared/linux/proc.ts';
import { TmpfsSecretFiles } from '../../src/adapters/tmpfs/secret-files.ts';
import { ApiTransport } from '../../src/cli/api/transport.ts';
import { type Context, loadConfig, saveContext } from '../../src/cli/context/config-file.ts';
import type { OrchestratorTarget } from '../../src/cli/context/target.ts';
import { serviceKind } from '../../src/core/kinds/service/kind.ts';
import { CodedError } from '../../src/core/model/errors.ts';
import { type ServiceManifest, serviceSchema } from '../../src/core/model/spec/service.ts';
import type { TokenRole } from '../../src/core/model/token.ts';
import type { ReplicaRole } from '../../src/core/model/views/replicas.ts';
import type { InstanceView } from '../../src/core/model/views/views.ts';
import { applicationKind } from '../../src/services/applications/core/kind.ts';
import { freePort } from './free-port.ts';
import { FullClient } from './full-client.ts';
import {
  type InstanceProcess,
  instanceProcesses,
  removeOciContainers,
} from './instance-processes.ts';
import { type Network, withNetworkGuard } from './network.ts';
import { TcpProxy } from './tcp-proxy.ts';
import {
  ensureBuilt,
  PROGRAM,
  TendrilProcess,
  type TendrilProcessInit,
} from './tendril-process.ts';
import { until } from './until.ts';

/**
 * Nothing listens there, so children reach their parent only through the proxy of the test.
 */
const NOWHERE = 'https://127.0.0.1:9';

/** On a busy machine, any command may print this. */
export const SLOW_RESPONSE = /^waiting: \S+ has not responded yet\n/gm;

export interface DeploymentOptions {
  /** Nodes by cluster: `{garching: 3}` has the nodes garching-1 to garching-3. */
  readonly clusters?: Readonly<Record<string, number>>;
  /** Nodes directly below the root: root-1 ... */
  readonly nodes?: number;
  /** Whether the root is a worker too. */
  readonly rootWorks?: boolean;
  /** Of every node; 2 and 2Gi unless said. */
  readonly cpu?: string;
  readonly memory?: string;
  /**
   * Connects every child to its parent through a proxy that a test can interrupt.
   */
  readonly wires?: boolean;
  /** More flags for `tendril up`, by the node's name. */
  readonly flags?: (name: string) => readonly string[];
  /** What each node runs, by its name; undefined: the program that this repository builds. */
  readonly program?: (name: string) => string | undefined;
  /** What `cli` runs. Default: the program that this repository builds. */
  readonly cliProgram?: string;
  /** The port of each orchestrator or replica, by its name. Default: any free port. */
  readonly port?: (name: string) => number;
  /** The loopback address of each orchestrator or replica. Not for `wires` or a `network`. */
  readonly host?: (name: string) => string;
  readonly env?: NodeJS.ProcessEnv;
  /** Where each process lives, when not on the machine's own network. */
  readonly network?: Pick<Network, 'add'>;
}

export interface CliRun {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

type Spec = ServiceManifest['spec'];
/** Of a process service: what differs from `sleep 1000000` with little CPU and quick updates. */
export type ProcessSpec = Partial<Extract<Spec, { runtime: 'process' }>>;

const TIDY_LIMIT_MS = 15_000;

export async function startDeployment(options: DeploymentOptions = {}): Promise<Deployment> {
  await ensureBuilt();
  const directory = await mkdtemp(join(tmpdir(), 'tendril-e2e-'));
  // Instances have users of their own, and some read files that a test puts there.
  await chmod(directory, 0o755);
  const deployment = new Deployment(directory, options);
  try {
    await deployment.open();
    return deployment;
  } catch (error) {
    await deployment.abandon();
    throw error;
  }
}

export class Deployment {
  readonly directory: string;
  readonly env: NodeJS.ProcessEnv;
  readonly processes = new Map<string, TendrilProcess>();
  readonly #options: DeploymentOptions;
  /** Nodes run inside the network, so they need no guard. */
  readonly #nodeEnv: NodeJS.ProcessEnv;
  readonly #wires: TcpProxy[] = [];
  readonly #clients = new Map<string, FullClient>();
  readonly #over = new AbortController();

  constructor(directory: string, options: DeploymentOptions) {
    this.directory = directory;
    this.#options = options;
    const {
      TENDRIL_CONTEXT: _context,
      TENDRIL_SERVER: _server,
      TENDRIL_TOKEN: _token,
      ...env
    } = process.env;
    this.#nodeEnv = {
      ...env,
      NO_COLOR: '1',
      TENDRIL_REGISTRIES: '127.0.0.1',
      TENDRIL_ACME_HOSTS: '127.0.0.1',
      TENDRIL_CONFIG: join(directory, 'config.yaml'),
      ...options.env,
    };
    this.env = options.network ? withNetworkGuard(this.#nodeEnv) : this.#nodeEnv;
  }

  async open(): Promise<void> {
    const { clusters = {}, nodes = 0, rootWorks = false } = this.#options;
    await this.addOrchestrator('root', null, rootWorks);
    await Promise.all([
      ...numbered('root', nodes).map((name) => this.addNode(name, 'root')),
      ...Object.entries(clusters).map(async ([cluster, count]) => {
        await this.addOrchestrator(cluster, 'root', false);
        await Promise.all(numbered(cluster, count).map((name) => this.addNode(name, cluster)));
      }),
    ]);
    const all = nodes + Object.values(clusters).reduce((sum, count) => sum + count, 0);
    await this.until(
      'all nodes are ready in the eyes of the root',
      async () => {
        const { items } = await this.api('root').nodes();
        return items.filter(({ state }) => state === 'ready').length === all + (rootWorks ? 1 : 0);
      },
      30_000,
    );
  }

  /** `parent` null: a root. */
  async addOrchestrator(
    name: string,
    parent: string | null,
    works: boolean,
    token?: string,
  ): Promise<TendrilProcess> {
    const port = this.#options.port?.(name) ?? (await freePort());
    const link = parent === null ? null : await this.#wireTo(parent);
    const joining =
      parent === null
        ? []
        : [
            '--parent',
            this.#url(parent, link),
            '--token',
            token ?? (await this.token(parent, 'cluster', name)),
          ];
    const flags = works ? this.#capacity() : ['--no-worker'];
    const publicUrl = this.#options.wires ? ['--public-url', NOWHERE] : [];
    const place = await this.#options.network?.add(name);
    const listen = ['--listen', `${place?.address ?? this.#hostOf(name)}:${port}`];
    const one = await this.#add(name, port, {
      link,
      place,
      firstFlags: [...listen, ...publicUrl, ...joining],
      flags,
    });
    await this.enter(one, name);
    return one;
  }

  /** Resolves when its parent can give it work, or has it in its pool. */
  async addNode(
    name: string,
    parent: string,
    flags: readonly string[] = [],
    role: 'worker' | 'free' = 'worker',
  ): Promise<TendrilProcess> {
    const link = await this.#wireTo(parent);
    const joining = ['--join', this.#url(parent, link), '--token', await this.token(parent, role)];
    const place = await this.#options.network?.add(name);
    // A free node may become the orchestrator of a cluster.
    const listen =
      role === 'free' ? ['--listen', `${place?.address ?? '127.0.0.1'}:${await freePort()}`] : [];
    const node = await this.#add(name, null, {
      link,
      place,
      firstFlags: [...joining, ...listen],
      flags: [...this.#capacity(), ...flags],
    });
    await this.until(
      `${parent} knows ${name}`,
      async () => {
        const { state } = await this.api(parent).child('node', name);
        return state === (role === 'free' ? 'free' : 'ready');
      },
      10_000,
    );
    return node;
  }

  /**
   * Joins the orchestrator of `at`, itself one of its replicas; it works, too. Resolves when it is
   * up, at first as a learner.
   */
  async addReplica(
    name: string,
    at: string,
    role: ReplicaRole,
    flags: readonly string[] = [],
  ): Promise<TendrilProcess> {
    const port = this.#options.port?.(name) ?? (await freePort());
    const joining = [
      '--join',
      this.#url(at, null),
      '--role',
      role,
      '--token',
      await this.token(at, role),
    ];
    const place = await this.#options.network?.add(name);
    const firstFlags = ['--listen', `${place?.address ?? this.#hostOf(name)}:${port}`, ...joining];
    const one = await this.#add(name, port, {
      link: null,
      place,
      firstFlags,
      flags: [...this.#capacity(), ...flags],
    });
    // Its users have their tokens from the first replica, and so has the test.
    await this.enter(one, at);
    return one;
  }

  async #add(
    name: string,
    port: number | null,
    {
      link,
      place,
      firstFlags,
      flags,
    }: Pick<TendrilProcessInit, 'link' | 'place' | 'firstFlags' | 'flags'>,
  ): Promise<TendrilProcess> {
    const one = new TendrilProcess({
      name,
      program: this.#options.program?.(name),
      directory: join(this.directory, name),
      port,
      link,
      place,
      firstFlags: ['--name', name, ...firstFlags],
      flags: [...flags, ...(this.#options.flags?.(name) ?? [])],
      env: this.#nodeEnv,
    });
    this.processes.set(name, one);
    await one.start();
    return one;
  }

  /**
   * A client for this orchestrator, with the token of `like`, and a context for the command line.
   */
  async enter({ name, port, place }: TendrilProcess, like: string): Promise<void> {
    if (port === null) return;
    const server = `https://${this.#hostOf(name)}:${place ? await place.entrance(port) : port}`;
    const context = { ...(await this.#context(like)), name, server, servers: [server] };
    await saveContext(context, { makeCurrent: false }, { env: this.env, home: this.directory });
    this.#clients.set(
      name,
      new FullClient(new ApiTransport(await this.target(name), this.#over.signal)),
    );
  }

  #hostOf(name: string): string {
    return this.#options.host?.(name) ?? '127.0.0.1';
  }

  #capacity(): string[] {
    return ['--cpu', this.#options.cpu ?? '2', '--memory', this.#options.memory ?? '2Gi'];
  }

  async #wireTo(parent: string): Promise<TcpProxy | null> {
    if (!this.#options.wires) return null;
    const wire = await TcpProxy.open(() => this.node(parent).port ?? 0);
    this.#wires.push(wire);
    return wire;
  }

  #url(parent: string, link: TcpProxy | null): string {
    const { port, place } = this.node(parent);
    return `https://${place?.address ?? this.#hostOf(parent)}:${link?.port ?? port}`;
  }

  async token(orchestrator: string, role: TokenRole, name?: string): Promise<string> {
    const create = () => this.api(orchestrator).createToken({ role, name });
    // If the leader changes meanwhile, the secret is lost, and the error asks for a new token.
    const created = await create().catch((error: unknown) => {
      if (!String(error).includes('already processed')) throw error;
      return create();
    });
    return created.token;
  }

  get root(): TendrilProcess {
    return this.node('root');
  }

  cluster(name: string): TendrilProcess {
    return this.node(name);
  }

  /** The process with this name. */
  node(name: string): TendrilProcess {
    const one = this.processes.get(name);
    if (!one) throw new Error(`no ${name} in this deployment`);
    return one;
  }

  /** The wire between this child and its parent. */
  wire(name: string): TcpProxy {
    const { link } = this.node(name);
    if (!link) throw new Error(`${name} has no wire: start the deployment with wires`);
    return link;
  }

  /** What the instance has written until now, as `orchestrator` returns it. */
  async output(orchestrator: string, instance: string): Promise<string> {
    let text = '';
    for await (const chunk of this.api(orchestrator).logs(instance, { follow: false }))
      text += Buffer.from(chunk).toString();
    return text;
  }

  /** The API of this orchestrator, as the CLI speaks to it, with the admin's token. */
  api(orchestrator: string): FullClient {
    const known = this.#clients.get(orchestrator);
    if (!known) throw new Error(`no orchestrator ${orchestrator} in this deployment`);
    return known;
  }

  /** Address and token of this orchestrator, from its context. */
  async target(orchestrator: string): Promise<OrchestratorTarget> {
    return { ...(await this.#context(orchestrator)), origin: 'test', cluster: [] };
  }

  async #context(orchestrator: string): Promise<Context> {
    const { contexts } = await loadConfig({ env: this.env, home: this.directory });
    const context = contexts.find(({ name }) => name === orchestrator);
    if (!context) throw new Error(`no context ${orchestrator}`);
    return context;
  }

  /**
   * Runs the command line as a process. `--context NAME` chooses the orchestrator.
   */
  cli(...words: string[]): Promise<CliRun> {
    return this.cliWithInput('', ...words);
  }

  cliWithInput(input: string, ...words: string[]): Promise<CliRun> {
    return new Promise((resolve) => {
      const child = execFile(
        process.execPath,
        [this.#options.cliProgram ?? PROGRAM, ...words],
        { env: this.env, cwd: this.directory, maxBuffer: 64 * 2 ** 20 },
        (error, stdout, stderr) => {
          resolve({
            exitCode: error === null ? 0 : typeof error.code === 'number' ? error.code : -1,
            stdout,
            stderr: stderr.replace(SLOW_RESPONSE, ''),
          });
        },
      );
      // A program may end before it has read all of its input.
      child.stdin?.on('error', () => undefined).end(input);
    });
  }

  /** Applies a process service, `sleep` unless the spec has another command. */
  async apply(orchestrator: string, name: string, spec: ProcessSpec = {}): Promise<void> {
    const manifest = processManifest(name, spec);
    const [result] = await this.api(orchestrator).apply([serviceSchema.parse(manifest)], {
      dryRun: false,
    });
    if (result?.effect === 'refused')
      throw new Error(`${name} was refused: ${JSON.stringify(result)}`);
  }

  /** Like `apply`, for a change that needs confirmation. */
  async applyAnyway(orchestrator: string, name: string, spec: ProcessSpec): Promise<void> {
    const words = ['--context', orchestrator, 'apply', '-f', '-', '--yes'];
    const manifest = JSON.stringify(processManifest(name, spec));
    const { exitCode, stderr } = await this.cliWithInput(manifest, ...words);
    if (exitCode !== 0) throw new Error(`${name} was refused: ${stderr}`);
  }

  /** Waits until the service has exactly `count` instances, all of them running. */
  running(
    orchestrator: string,
    service: string,
    count: number,
    boundMs = 15_000,
  ): Promise<readonly InstanceView[]> {
    return this.until(
      `${count} running instances of ${service}`,
      async () => {
        const found = await this.api(orchestrator).instances(service);
        return found.length === count && found.every(({ state }) => state === 'RUNNING')
          ? found
          : null;
      },
      boundMs,
    );
  }

  /** Deletes the service and waits until nothing of it is left. */
  async remove(orchestrator: string, service: string): Promise<void> {
    await this.api(orchestrator).deleteService(service);
    await this.until(
      `nothing is left of ${service}`,
      async () => {
        const services = await this.api(orchestrator).services();
        return !services.some(({ name }) => name === service);
      },
      TIDY_LIMIT_MS,
    );
  }

  /** The processes of all instances on these nodes; on all nodes unless said. */
  instanceProcesses(nodes: Iterable<TendrilProcess> = this.processes.values()): InstanceProcess[] {
    return instanceProcesses(new Set([...nodes].flatMap(({ uid }) => uid ?? [])));
  }

  until<T>(
    what: string,
    ask: () => T | Promise<T>,
    boundMs: number,
  ): Promise<NonNullable<Exclude<T, false>>> {
    return until(what, ask, boundMs, () =>
      [...this.processes.values()].map((one) => one.tail()).join('\n'),
    );
  }

  /**
   * Ends everything. Instances outlive tendril, so services are deleted first. An instance that is
   * left on a running node is an error.
   */
  async close(): Promise<void> {
    let failure: Error | null = null;
    try {
      await this.#deleteServices();
    } catch (error) {
      failure = error as Error;
    }
    await this.abandon();
    if (failure) throw failure;
  }

  async #deleteServices(): Promise<void> {
    for (const wire of this.#wires) wire.heal();
    const running = [...this.processes.values()].filter((one) => one.isRunning);
    for (const one of running) one.thaw();
    for (const { name, port } of running) {
      if (port === null) continue;
      const api = this.api(name);
      for (const kind of [applicationKind, serviceKind])
        for (const view of await api.resources(kind, true))
          if ('owner' in view && view.owner === 'user')
            await api.deleteResource(kind, view.name).catch((error: unknown) => {
              // It was being deleted over another replica of this orchestrator.
              if (!(error instanceof CodedError) || error.code !== 'not_found') throw error;
            });
    }
    if (this.root.isRunning)
      await this.until(
        'no instance is left when all services are deleted',
        () => this.instanceProcesses(running).length === 0,
        TIDY_LIMIT_MS,
      );
  }

  /** Ends everything by force, and checks that it has. */
  async abandon(): Promise<void> {
    this.#over.abort();
    for (const client of this.#clients.values()) await client.close();
    const processes = [...this.processes.values()];
    await Promise.all(processes.map((one) => one.kill()));
    await until(
      'every process of the deployment has ended',
      () => {
        const left = this.instanceProcesses();
        for (const { pid } of left) signalProcess(pid, 'SIGKILL');
        return left.length === 0;
      },
      10_000,
    );
    await Promise.all(this.#wires.map((wire) => wire.close()));
    // A node that was killed leaves the files of its secrets, the rules of the firewall, its
    // mounts, and the users of its instances. Each node that starts reads all users.
    const { stdout: tables } = await promisify(execFile)('nft', ['list', 'tables']);
    for (const { uid } of processes) {
      if (uid === null) continue;
      if (tables.includes(uid)) await new Nftables(uid).replace([]);
      await removeOciContainers(uid);
      new TmpfsSecretFiles(uid).keepOnly(new Set());
      removeFolders(memoryFolders('firewall'), uid, () => true);
      for (const name of await readdir(SUBPATHS_FOLDER).catch(() => []))
        if (name.startsWith(containerName(uid, ''))) await unmountSubpaths(name);
      for (const [owner, id] of claimedIds(uid)) releaseId(owner, id);
    }
    // A process that has just been killed may still complete a write.
    await rm(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

function processManifest(name: string, spec: ProcessSpec): ServiceManifest {
  return {
    apiVersion: 'tendril/v1',
    kind: 'Service',
    metadata: { name },
    spec: {
      command: ['sleep', '1000000'],
      resources: { cpu: 0.1, memory: '32Mi' },
      update: { provenAfter: '1s' },
      ...spec,
      runtime: 'process',
    },
  };
}

function numbered(name: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${name}-${index + 1}`);
}
