/**
 * Connections between services (ADR 0040), beside other programs that pass on the same streams
 * between the same two ends in the same run.
 *
 * All programs are real processes. Each comparison runs in turn with Tendril,
 * between the same two programs: a plain connection on one node, two HAProxy processes with TLS
 * between two nodes, and two forwards of OpenSSH through an orchestrator. For a route, 32 clients
 * send HTTPS requests over HTTP/1.1 to a one-box site, and to Caddy in front of the same program.
 * All processes share the machine's cores, so the ratios mostly compare CPU time. It needs root,
 * `haproxy`, `caddy` and `openssh-server`.
 */
import { signalProcess } from '../src/adapters/shared/linux/proc.ts';
import { must } from '../src/core/base/assert.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { freePort } from '../test/rig/free-port.ts';
import { Network } from '../test/rig/network.ts';
import { type Bench, type Figure, figure } from './bench.ts';
import { readUsage } from './process-usage.ts';
import { type Alternative, startHaproxies, startSsh } from './relay/alternatives.ts';
import { CLIENT, SERVER } from './relay/programs.ts';
import { measureRoute } from './relay/route.ts';
import { withDeployment } from './with-deployment.ts';

const RUNS = 5;
const KILLS = 11;
/** Enough for the programs at both ends. */
const RESOURCES = { cpu: 0.6, memory: '300Mi' };
/** One way, for each link. */
const DELAY_MS = 5;

export const relay: Bench = {
  run: async ({ logProgress }) => {
    logProgress('within a site');
    const near = await withDeployment({ clusters: { garching: 2 } }, measureWithinSite);
    logProgress('through an orchestrator');
    const flags = () => ['--peer-port', '0'];
    const relayed = await withDeployment({ clusters: { garching: 2 }, flags }, measureRelayed);
    logProgress('a route');
    const route = await withDeployment({ rootWorks: true }, (site) => measureRoute(site, RUNS));
    logProgress('links of 10 ms');
    return [
      ...near,
      ...relayed,
      ratio('HTTPS requests/s through a route, beside Caddy', 0.5, route),
      ...(await measureDelayed()),
    ];
  },
};

async function measureWithinSite(deployment: Deployment): Promise<readonly Figure[]> {
  const port = await freePort();
  await startServer(deployment, { hostPort: port, node: 'garching-1' });
  const plain = async () => ({ port, children: [] });
  const bytes = await measure(deployment, 'bytes', 'garching-1', plain);
  const requests = await measure(deployment, 'requests', 'garching-1', plain);
  const direct = await measure(deployment, 'bytes', 'garching-2', () =>
    startHaproxies(deployment, port),
  );
  return [
    ratio('bytes/s on one node, beside a plain connection', 0.9, bytes),
    ratio('requests/s on one node, beside a plain connection', 0.9, requests),
    ratio('bytes/s between two nodes, beside two HAProxy processes with TLS', 0.5, direct),
    figure({ name: 'bytes/s between two nodes', unit: 'MB/s' }, direct[0] ?? []),
  ];
}

async function measureRelayed(deployment: Deployment): Promise<readonly Figure[]> {
  const port = await freePort();
  await startServer(deployment, { hostPort: port, node: 'garching-1' });
  const bytes = await measure(deployment, 'bytes', 'garching-2', () => startSsh(deployment, port));
  return [
    ratio('bytes/s through one orchestrator, beside two forwards of OpenSSH', 0.7, bytes),
    figure({ name: 'memory of a worker for 1,000 connections', unit: 'MB', goal: { atMost: 30 } }, [
      await measureMemory(deployment),
    ]),
    figure(
      { name: 'instance killed → next connection answered', unit: 'ms', goal: { atMost: 50 } },
      await measureKills(deployment),
    ),
  ];
}

interface ServerPlace {
  readonly node?: string;
  readonly hostPort?: number;
  readonly replicas?: number;
}

async function startServer(
  deployment: Deployment,
  { hostPort, node, replicas = 1 }: ServerPlace,
): Promise<void> {
  await deployment.apply('root', 'db', {
    command: [process.execPath, '-e', SERVER],
    ports: [{ name: 'db', protocol: 'tcp', ...(hostPort && { hostPort }) }],
    placement: node === undefined ? {} : { node },
    replicas,
    resources: RESOURCES,
    restart: { backoff: '100ms', maxBackoff: '1s' },
  });
  await deployment.running('root', 'db', replicas);
}

/** What a client on this node measures, by each way. */
async function measure(
  deployment: Deployment,
  kind: string,
  node: string,
  startOther?: () => Promise<Alternative>,
): Promise<readonly (readonly number[])[]> {
  const other = await startOther?.();
  try {
    await startClient(deployment, kind, node, kind === 'first' ? 101 : RUNS, other?.port);
    const lines = await deployment.until(
      `${kind} is measured`,
      async () => {
        const found = await linesOf(deployment, kind);
        return found.includes('done') && found;
      },
      120_000,
    );
    return [0, 1].map((way) => valuesOf(lines, way));
  } finally {
    await deployment.remove('root', kind);
    for (const child of other?.children ?? []) child.kill();
  }
}

function startClient(
  deployment: Deployment,
  kind: string,
  node: string,
  runs: number,
  port?: number,
): Promise<unknown> {
  const ways = port === undefined ? '' : `127.0.0.1:${port}`;
  return deployment.apply('root', kind, {
    command: [process.execPath, '-e', CLIENT],
    env: { KIND: kind, RUNS: String(runs), WAYS: ways },
    // The instance that is killed has to get its turn.
    uses: [{ service: 'db', choose: kind === 'answered' ? 'round-robin' : 'any' }],
    placement: { node },
    resources: RESOURCES,
  });
}

async function linesOf(deployment: Deployment, service: string): Promise<readonly string[]> {
  const { stdout } = await deployment.cli('--context', 'root', 'logs', service);
  return stdout.split('\n').map((line) => line.replace(/^\S+ \| /, ''));
}

function valuesOf(lines: readonly string[], way: number): readonly number[] {
  return lines.flatMap((line) => (line.startsWith(`${way} `) ? Number(line.slice(2)) : []));
}

function ratio(
  name: string,
  atLeast: number,
  [own = [], other = []]: readonly (readonly number[])[],
): Figure {
  const shares = own.map((value, at) => value / must(other[at], 'the other way'));
  return figure({ name, unit: '×', goal: { atLeast } }, shares);
}

/** On a new worker, so it includes the code that the first connection loads. */
async function measureMemory(deployment: Deployment): Promise<number> {
  const { pid } = await deployment.addNode('garching-3', 'garching');
  await deployment.apply('root', 'idle', { placement: { node: 'garching-3' } });
  await deployment.running('root', 'idle', 1);
  const before = readUsage(pid).residentBytes;
  await startClient(deployment, 'held', 'garching-3', 1);
  const areOpen = async () => (await linesOf(deployment, 'held')).includes('0 1000');
  await deployment.until('the connections are open', areOpen, 60_000);
  const grownMb = (readUsage(pid).residentBytes - before) / 1e6;
  await deployment.remove('root', 'held');
  return grownMb;
}

/** Each sample is the longest time between two answers after an instance was killed. */
async function measureKills(deployment: Deployment): Promise<readonly number[]> {
  await deployment.remove('root', 'db');
  await startServer(deployment, { node: 'garching-1', replicas: 2 });
  await startClient(deployment, 'answered', 'garching-2', 1_000_000);
  const count = async () => valuesOf(await linesOf(deployment, 'answered'), 0).length;
  await deployment.until('the client runs', async () => (await count()) > 100, 20_000);
  const slowest: number[] = [];
  while (slowest.length < KILLS) {
    const before = await count();
    const servers = deployment.node('garching-1').instances();
    signalProcess(must(servers[0], 'an instance').pid, 'SIGKILL');
    const grown = async () => (await count()) > before + 200;
    await deployment.until('200 connections were opened', grown, 20_000);
    slowest.push(Math.max(...valuesOf(await linesOf(deployment, 'answered'), 0).slice(before)));
    await deployment.running('root', 'db', 2);
  }
  await deployment.remove('root', 'answered');
  return slowest;
}

async function measureDelayed(): Promise<readonly Figure[]> {
  const network = await Network.open();
  try {
    return await withDeployment({ nodes: 2, network }, async (deployment) => {
      for (const node of ['root-1', 'root-2']) await network.setDelay('root', node, DELAY_MS);
      await startServer(deployment, { node: 'root-1' });
      const [took = []] = await measure(deployment, 'first', 'root-2');
      const roundTripMs = 4 * DELAY_MS;
      const name = 'connect to first byte, in round trips between the ends (20 ms)';
      await network.limitRate('root-1', 10);
      const [beside = []] = await measure(deployment, 'beside', 'root-2');
      const comparison = 'the queue of the link holds 400 ms';
      return [
        figure(
          { name, unit: '×', goal: { atMost: 2.5 } },
          took.map((ms) => ms / roundTripMs),
        ),
        figure(
          { name: 'the same beside a transfer that fills 10 Mbit/s', unit: 'ms', comparison },
          beside,
        ),
      ];
    });
  } finally {
    await network.close();
  }
}
