/**
 * The time from the start of `tendril exec -it` to the first prompt, through a root and a cluster
 * (ADR 0043). OpenSSH crosses the same links in the same run.
 *
 * A desk, a root, a cluster and a node are in network namespaces of their own. Each of the three
 * links between them has a round trip of 20 ms. The time runs from the start of `tendril exec web
 * -it -- sh` to the prompt, so it includes the start of Node.js. It is given in round trips between
 * the desk and the node, which take 60 ms.
 *
 * The figures:
 *  - caused by the links: the same time, minus that of a run without delays.
 *  - first exec: the root and the cluster have to open their tunnels, and the node has to load the
 *    code.
 *  - ssh with two jump hosts: `ssh -J`, with a server on each host, over the same three links.
 *  - ssh as in a VPN: one connection from the desk to the node, with a round trip of 60 ms.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { must } from '../src/core/base/assert.ts';
import type { Deployment } from '../test/rig/deployment.ts';
import { Network } from '../test/rig/network.ts';
import { PROGRAM } from '../test/rig/tendril-process.ts';
import { type Bench, type Figure, figure } from './bench.ts';
import { withDeployment } from './with-deployment.ts';

const RUNS = 11;
const FIRST_RUNS = 5;
const LINK_ROUND_TRIP_MS = 20;
const [DESK, NODE] = ['desk', 'garching-1'];
const HOSTS = [DESK, 'root', 'garching', NODE];
const ROUND_TRIP_MS = LINK_ROUND_TRIP_MS * (HOSTS.length - 1);

export const exec: Bench = {
  run: async ({ logProgress }) => {
    const network = await Network.open();
    try {
      return await withDeployment({ clusters: { garching: 1 }, network }, async (deployment) => {
        const servers = await startSshServers(deployment);
        try {
          logProgress('prompts');
          return await measure(deployment, network);
        } finally {
          for (const server of servers) server.kill();
        }
      });
    } finally {
      await network.close();
    }
  },
};

async function measure(deployment: Deployment, network: Network): Promise<readonly Figure[]> {
  const desk = await network.add(DESK);
  await deployment.apply('root', 'web');
  await deployment.running('root', 'web', 1);
  const { token, caPem } = await deployment.target('root');
  const ca = join(deployment.directory, 'ca.pem');
  await writeFile(ca, must(caPem, 'the CA of the root'));
  const server = `https://${addressOf(deployment, 'root')}:${deployment.root.port}`;
  const env = { ...deployment.env, TENDRIL_SERVER: server, TENDRIL_TOKEN: token, TENDRIL_CA: ca };
  const ssh = ['ssh', '-F', join(deployment.directory, 'ssh_config'), '-tt'];
  const jumps = ['root', 'garching'].map((name) => addressOf(deployment, name)).join(',');
  const ways = {
    tendril: [process.execPath, PROGRAM, 'exec', 'web', '-it', '--', 'sh'],
    jumping: [...ssh, '-J', jumps, addressOf(deployment, NODE), 'sh'],
    routed: [...ssh, addressOf(deployment, NODE), 'sh'],
  };
  const timeOf = (way: keyof typeof ways) => timeToPrompt([...desk.command, ...ways[way]], env);

  await timeOf('tendril'); // opens the tunnels
  const took = { tendril: [] as number[], jumping: [] as number[], routed: [] as number[] };
  const ofLinks: number[] = [];
  while (took.tendril.length < RUNS) {
    await setRoundTrips(network, 0);
    const withoutDelayMs = await timeOf('tendril');
    await setRoundTrips(network, LINK_ROUND_TRIP_MS);
    for (const way of ['tendril', 'jumping', 'routed'] as const) took[way].push(await timeOf(way));
    ofLinks.push(must(took.tendril.at(-1), 'a time') - withoutDelayMs);
  }
  const first: number[] = [];
  while (first.length < FIRST_RUNS) {
    await closeTunnels(deployment);
    first.push(await timeOf('tendril'));
  }

  const inRoundTrips = (name: string, samples: readonly number[], atMost?: number) =>
    figure(
      { name, unit: '×', goal: atMost === undefined ? undefined : { atMost } },
      samples.map((ms) => ms / ROUND_TRIP_MS),
    );
  return [
    inRoundTrips(
      `exec → prompt, in round trips to the node (${ROUND_TRIP_MS} ms)`,
      took.tendril,
      5,
    ),
    inRoundTrips('of these, caused by the links', ofLinks),
    inRoundTrips('first exec after a restart of cluster and node', first),
    inRoundTrips('ssh with two jump hosts', took.jumping),
    inRoundTrips('ssh over a route with the same delay, as in a VPN', took.routed),
  ];
}

/** The direct route from the desk to the node is as long as the links together. */
async function setRoundTrips(network: Network, linkMs: number): Promise<void> {
  for (const [at, host] of HOSTS.slice(1).entries())
    await network.setDelay(must(HOSTS[at], 'a host'), host, linkMs / 2);
  await network.setDelay(DESK, NODE, (linkMs * (HOSTS.length - 1)) / 2);
}

async function closeTunnels(deployment: Deployment): Promise<void> {
  for (const name of ['garching', NODE]) await deployment.node(name).stop();
  for (const name of ['garching', NODE]) await deployment.node(name).start();
  const heardAfterMs = Date.now();
  const isHeard = async (parent: string, kind: 'cluster' | 'node', name: string) =>
    ((await deployment.api(parent).child(kind, name)).lastHeardMs ?? 0) > heardAfterMs;
  await deployment.until('the node is back', () => isHeard('garching', 'node', NODE), 30_000);
  await deployment.until(
    'the cluster is back',
    () => isHeard('root', 'cluster', 'garching'),
    30_000,
  );
  await deployment.running('root', 'web', 1);
}

async function timeToPrompt(
  [program = '', ...words]: readonly string[],
  env: NodeJS.ProcessEnv,
): Promise<number> {
  const startMs = performance.now();
  const child = spawn(program, words, { env });
  const closed = once(child, 'close');
  let shown = '';
  let tookMs: number | undefined;
  for (const output of [child.stdout, child.stderr])
    output.on('data', (bytes) => {
      shown += bytes;
      if (tookMs !== undefined || !/[$#] $/.test(shown)) return;
      tookMs = performance.now() - startMs;
      child.stdin.write('exit\n');
    });
  await closed;
  return must(tookMs, `a prompt in ${JSON.stringify(shown)}`);
}

/** One on each host but the desk. */
async function startSshServers(deployment: Deployment): Promise<readonly ChildProcess[]> {
  const key = join(deployment.directory, 'key');
  await promisify(execFile)('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  await mkdir('/run/sshd', { recursive: true });
  // The default key exchange of OpenSSH 9 takes much CPU time, and TLS uses this one.
  const client = [`IdentityFile ${key}`, 'KexAlgorithms curve25519-sha256', 'LogLevel ERROR'];
  const trust = ['StrictHostKeyChecking no', 'UserKnownHostsFile /dev/null'];
  await writeFile(join(deployment.directory, 'ssh_config'), [...client, ...trust].join('\n'));
  const sshd = [
    ...['/usr/sbin/sshd', '-D', '-h', key, '-f', '/dev/null', '-o', 'PidFile=none'],
    ...['-o', `AuthorizedKeysFile=${key}.pub`, '-o', 'StrictModes=no', '-o', 'UsePAM=no'],
  ];
  return HOSTS.slice(1).map((name) => {
    const [program = '', ...words] = [...placeOf(deployment, name).command, ...sshd];
    return spawn(program, words, { stdio: 'ignore' });
  });
}

function placeOf(deployment: Deployment, name: string) {
  return must(deployment.node(name).place, `the host of ${name}`);
}

function addressOf(deployment: Deployment, name: string): string {
  return placeOf(deployment, name).address;
}
