/** Starts the root, the clusters and the nodes as separate processes, with `tendril up`. */
import { type ChildProcess, spawn } from 'node:child_process';
import { chmod, mkdtemp, open, readdir, readFile, realpath, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { ApiClient } from '../cli/api/api-client.ts';
import { ApiTransport } from '../cli/api/transport.ts';
import {
  type ConfigPlace,
  type Context,
  changeConfig,
  loadConfig,
} from '../cli/context/config-file.ts';
import { BIN_DIRECTORY, type DemoSite, NODE_CPU, NODE_MEMORY, ROOT } from './plan.ts';
import { configFileOf } from './processes.ts';

const CHECK_MS = 20;
const READY_CHECK_MS = 100;
const ERRORS_SHOWN = 10;
/** The first port to try for the APIs, different from Tendril's default port. */
const FIRST_PORT = 17_443;
const NODE_LIMITS = ['--cpu', NODE_CPU, '--memory', NODE_MEMORY, '--address', '127.0.0.1'];

export interface Edge {
  /** Contains all files of the demo. */
  readonly directory: string;
  readonly sites: readonly DemoSite[];
  /** The API of the root. */
  readonly url: string;
  readonly client: ApiClient;
}

export async function makeDirectory(): Promise<string> {
  return realpath(await mkdtemp(join(tmpdir(), 'tendril-demo-')));
}

/** `name`: of a node as the root knows it, for example `garching/n1`. */
export function dataDirectoryOf(directory: string, name: string): string {
  return join(directory, name.replace('/', '-'));
}

export async function startRoot(
  directory: string,
  sites: readonly DemoSite[],
  flags: readonly string[],
  signal: AbortSignal,
): Promise<Edge> {
  const client = await startOrchestrator({
    directory,
    name: ROOT,
    // Without sites, the root's own node runs the work.
    args: [...(sites.length === 0 ? NODE_LIMITS : ['--no-worker']), ...flags],
    port: await freePort(FIRST_PORT),
    signal,
  });
  const { server: url, token, caPem = '' } = await contextOf(directory, ROOT);
  // For the commands in another terminal: variables for the shell, and options for curl.
  const quoted = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`;
  await writeFile(
    join(directory, 'env'),
    `export DEMO=${quoted(directory)}\nexport TENDRIL_CONFIG=${quoted(configFileOf(directory))}\nexport PATH=${quoted(BIN_DIRECTORY)}:"$PATH"\n`,
  );
  await writeFile(join(directory, 'ca.pem'), caPem);
  await writeFile(
    join(directory, 'curl'),
    `silent\nshow-error\ncacert = "${join(directory, 'ca.pem')}"\nheader = "Authorization: Bearer ${token}"\n`,
  );
  await chmod(join(directory, 'curl'), 0o600);
  return { directory, sites, url, client };
}

export async function startClusters(
  edge: Edge,
  flags: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const ports = await freePorts(Number(new URL(edge.url).port) + 1, edge.sites.length);
  await Promise.all(
    edge.sites.map(async ({ cluster, position }, index) => {
      const { token } = await edge.client.createToken({
        role: 'cluster',
        name: cluster,
        ttl: '10m',
      });
      const args = ['--no-worker', '--parent', edge.url, '--position', position, ...flags];
      await startOrchestrator({
        directory: edge.directory,
        name: cluster,
        args,
        port: ports[index] ?? 0,
        token,
        signal,
      });
    }),
  );
  // Each cluster has made its own context the current one.
  await changeConfig(placeOf(edge.directory), (config) => ({ ...config, currentContext: ROOT }));
}

/** Resolves when the root shows all nodes as ready. */
export async function startNodes(
  edge: Edge,
  flags: readonly string[],
  report: (ready: number) => void,
  signal: AbortSignal,
): Promise<void> {
  let ready = 0;
  await Promise.all(
    edge.sites.flatMap((site) =>
      site.nodes.map(async (name) => {
        await startWorker(edge, site, { name, flags }, signal);
        report(++ready);
      }),
    ),
  );
}

interface DemoWorker {
  readonly name: string;
  /** Flags of `tendril up`, which override the demo's own. */
  readonly flags?: readonly string[];
  /** A command that executes the node, such as `nsenter`. */
  readonly wrapper?: readonly string[];
}

/** Resolves when the root shows the node as ready. */
export async function startWorker(
  edge: Edge,
  { cluster, position }: DemoSite,
  { name, flags = [], wrapper }: DemoWorker,
  signal: AbortSignal,
): Promise<void> {
  const context = await contextOf(edge.directory, cluster);
  const client = clientOf(context, signal);
  const { token } = await client.createToken({ role: 'worker', ttl: '10m' });
  await client.close();
  const path = `${cluster}/${name}`;
  const place = ['--position', position, '--label', `site=${cluster}`];
  const args = ['--name', name, '--join', context.server, ...place, ...NODE_LIMITS, ...flags];
  await startNode(edge.directory, path, args, token, signal, wrapper);
  for (; ; await delay(READY_CHECK_MS, undefined, { signal })) {
    const { items } = await edge.client.nodes();
    if (items.some((node) => node.name === path && node.state === 'ready')) return;
  }
}

/** The port on loopback that the workers of a cluster connect to. */
export async function portOf({ directory }: Edge, cluster: string): Promise<number> {
  return Number(new URL((await contextOf(directory, cluster)).server).port);
}

/** Adds nodes to the root's pool. Each has a port, in case it has to lead a cluster. */
export async function startFreeNodes(
  { client, directory, url }: Edge,
  names: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const { token } = await client.createToken({ role: 'free', uses: names.length, ttl: '10m' });
  const ports = await freePorts(Number(new URL(url).port) + 1, names.length);
  await Promise.all(
    names.map((name, index) => {
      const args = ['--name', name, '--join', url, '--listen', `127.0.0.1:${ports[index]}`];
      return startNode(directory, name, [...args, ...NODE_LIMITS], token, signal);
    }),
  );
}

/** Adds voters to the root, each with a node and with a CLI context of its name. */
export async function startVoters(
  { client, directory, url }: Edge,
  names: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const ports = await freePorts(Number(new URL(url).port) + 1, names.length);
  const { servers, ...root } = await contextOf(directory, ROOT);
  await Promise.all(
    names.map(async (name, index) => {
      const { token } = await client.createToken({ role: 'voter', ttl: '10m' });
      const own = ['--name', name, '--listen', `127.0.0.1:${ports[index]}`, ...NODE_LIMITS];
      await startNode(directory, name, [...own, '--join', url, '--role', 'voter'], token, signal);
    }),
  );
  const added = names.map((name, at) => ({
    ...root,
    name,
    server: `https://127.0.0.1:${ports[at]}`,
  }));
  await changeConfig(placeOf(directory), (config) => ({
    ...config,
    contexts: [root, ...added],
    currentContext: ROOT,
  }));
  // A read collects the reports of the other replicas. Without them, a replica would call an
  // election of its own, to ask for the nodes that it has never heard of.
  for (const context of [root, ...added]) {
    const own = clientOf(context, signal);
    const countReady = async () =>
      (await own.nodes()).items.filter(({ state }) => state === 'ready').length;
    while ((await countReady()) <= names.length) await delay(READY_CHECK_MS, undefined, { signal });
    await own.close();
  }
}

interface OrchestratorStart {
  readonly directory: string;
  readonly name: string;
  readonly args: readonly string[];
  readonly port: number;
  readonly token?: string;
  readonly signal: AbortSignal;
}

async function startOrchestrator({
  directory,
  name,
  args,
  port,
  token,
  signal,
}: OrchestratorStart): Promise<ApiClient> {
  const own = ['--name', name, '--listen', `127.0.0.1:${port}`, ...args];
  await startNode(directory, name, own, token, signal);
  return clientOf(await contextOf(directory, name), signal);
}

/** Resolves when it says that it is up. Throws with the end of its log when it ends instead. */
async function startNode(
  directory: string,
  name: string,
  args: readonly string[],
  token: string | undefined,
  signal: AbortSignal,
  wrapper: readonly string[] = [],
): Promise<void> {
  signal.throwIfAborted();
  const [program, ...words] = [...wrapper, process.execPath];
  const logFile = `${dataDirectoryOf(directory, name)}.log`;
  const log = await open(logFile, 'a');
  let child: ChildProcess;
  try {
    child = spawn(
      program,
      [
        ...words,
        join(BIN_DIRECTORY, 'tendril'),
        'up',
        '--data-dir',
        dataDirectoryOf(directory, name),
        '--log-format',
        'text',
        ...args,
      ],
      // A separate session, so that Ctrl-C reaches only the demo. The demo then stops its nodes.
      {
        cwd: directory,
        detached: true,
        stdio: ['ignore', log.fd, log.fd],
        env: environmentOf(directory, token),
      },
    );
  } finally {
    await log.close();
  }
  child.unref();
  for (;;) {
    const text = await readFile(logFile, 'utf8');
    if (/^\S+ info +up /m.test(text)) return;
    if (child.exitCode !== null || child.signalCode !== null)
      throw new Error(`${name} did not start:\n${text.trim().split('\n').slice(-5).join('\n')}`);
    await delay(CHECK_MS, undefined, { signal });
  }
}

/** Errors in the logs of the nodes. The demo deletes these logs when it ends. */
export async function errorsLogged(directory: string): Promise<string[]> {
  const found: string[] = [];
  for (const name of (await readdir(directory)).filter((file) => file.endsWith('.log')))
    for (const line of (await readFile(join(directory, name), 'utf8')).split('\n'))
      if (/^\S+ error /.test(line)) found.push(`${name}: ${line}`);
  return found.slice(0, ERRORS_SHOWN);
}

/** Without the variables of the user's own Tendril. */
export function environmentOf(directory: string, token?: string): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith('TENDRIL_'));
  return {
    ...Object.fromEntries(inherited),
    TENDRIL_CONFIG: configFileOf(directory),
    ...(token === undefined ? {} : { TENDRIL_TOKEN: token }),
  };
}

async function contextOf(directory: string, name: string): Promise<Context> {
  const { contexts } = await loadConfig(placeOf(directory));
  const context = contexts.find((known) => known.name === name);
  if (!context) throw new Error(`${name} did not write a CLI context`);
  return context;
}

function placeOf(directory: string): ConfigPlace {
  return { env: { TENDRIL_CONFIG: configFileOf(directory) }, home: directory };
}

function clientOf(context: Context, signal: AbortSignal): ApiClient {
  const { name, server, token, caPem = null } = context;
  return new ApiClient(
    new ApiTransport({ origin: `context ${name}`, server, token, caPem }, signal),
  );
}

async function freePorts(from: number, count: number): Promise<readonly number[]> {
  const ports: number[] = [];
  for (let next = from; ports.length < count; next = (ports.at(-1) ?? next) + 1)
    ports.push(await freePort(next));
  return ports;
}

async function freePort(from: number): Promise<number> {
  for (let port = from; port < 65_536; port++) if (await isFree(port)) return port;
  throw new Error(`there is no free port at or above ${from}`);
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)));
  });
}
