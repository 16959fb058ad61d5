/**
 * Connections between services (ADR 0031): beside OpenSSH and HAProxy, which pass on the same
 * streams between the same programs in the same run.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { signalProcess } from '../src/adapters/shared/linux/proc.ts';
import { must } from '../src/core/base/assert.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { freePort } from '../test/rig/free-port.ts';
import { Network } from '../test/rig/network.ts';
import { type Bench, type Figure, figure } from './bench.ts';
import { readUsage } from './process-usage.ts';
import { CLIENT, SERVER } from './relay/programs.ts';
import { withDeployment } from './with-deployment.ts';

const run = promisify(execFile);
const RUNS = 5;
const KILLS = 11;
/** Enough for the programs at both ends. */
const RESOURCES = { cpu: 0.6, memory: '300Mi' };
/** One way, for each link. */
const DELAY_MS = 5;

export const relay: Bench = {
  run: async ({ logProgress }) => {
    const near = await withDeployment({ clusters: { garching: 2 } }, async (deployment) => {
      const port = await freePort();
      await startServer(deployment, { hostPort: port, node: 'garching-1' });
      logProgress('requests on one node');
      const requests = await measure(deployment, 'requests', 'garching-1', () =>
        startHaproxy(deployment, port),
      );
      logProgress('bytes through an orchestrator');
      const bytes = await measure(deployment, 'bytes', 'garching-2', () =>
        startSsh(deployment, port),
      );
      logProgress('1,000 connections');
      const grownMb = await measureMemory(deployment);
      logProgress('killed instances');
      return [
        ratio('requests/s, instance on the same node, beside HAProxy', requests),
        ratio('bytes/s through one orchestrator, beside two forwards of OpenSSH', bytes),
        figure(
          { name: 'memory of a worker for 1,000 connections', unit: 'MB', goal: { atMost: 30 } },
          [grownMb],
        ),
        figure(
          { name: 'instance killed → next connection answered', unit: 'ms', goal: { atMost: 50 } },
          await measureKills(deployment),
        ),
      ];
    });
    logProgress('links of 10 ms');
    return [...near, ...(await measureDelayed())];
  },
};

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
    uses: [{ service: 'db', choose: 'round-robin' }],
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

function ratio(name: string, [own = [], other = []]: readonly (readonly number[])[]): Figure {
  const shares = own.map((value, at) => value / must(other[at], 'the other way'));
  return figure({ name, unit: '×', goal: { atLeast: 0.5 } }, shares);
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

interface Alternative {
  readonly port: number;
  readonly children: readonly ChildProcess[];
}

async function startHaproxy({ directory }: Deployment, to: number): Promise<Alternative> {
  const port = await freePort();
  const config = join(directory, 'haproxy.cfg');
  await writeFile(
    config,
    `defaults
  mode tcp
  timeout connect 5s
  timeout client 60s
  timeout server 60s
listen db
  bind 127.0.0.1:${port}
  server db 127.0.0.1:${to}
`,
  );
  return { port, children: [spawn('haproxy', ['-db', '-f', config], { stdio: 'ignore' })] };
}

/** One connection from each end to a server between them, as nodes dial their orchestrator. */
async function startSsh({ directory }: Deployment, to: number): Promise<Alternative> {
  const [server, middle, port] = [await freePort(), await freePort(), await freePort()];
  const key = join(directory, 'key');
  await run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  await run('mkdir', ['-p', '/run/sshd']);
  const sshd = [
    ...['-D', '-p', String(server), '-h', key, '-f', '/dev/null'],
    ...['-o', `AuthorizedKeysFile=${key}.pub`, '-o', 'StrictModes=no', '-o', 'UsePAM=no'],
  ];
  const daemon = spawn('/usr/sbin/sshd', sshd, { stdio: 'ignore' });
  const forward = (...flags: readonly string[]) =>
    spawn(
      'ssh',
      [
        ...['-N', '-i', key, '-p', String(server), '-o', 'StrictHostKeyChecking=no'],
        ...['-o', 'UserKnownHostsFile=/dev/null', '-o', 'ExitOnForwardFailure=yes', ...flags],
        '127.0.0.1',
      ],
      { stdio: 'ignore' },
    );
  await new Promise((done) => setTimeout(done, 1_000));
  const children = [
    daemon,
    forward('-R', `127.0.0.1:${middle}:127.0.0.1:${to}`),
    forward('-L', `127.0.0.1:${port}:127.0.0.1:${middle}`),
  ];
  await new Promise((done) => setTimeout(done, 2_000));
  return { port, children };
}
