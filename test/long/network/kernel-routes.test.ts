/** On one node, the kernel carries connections, whether tendril runs or not (ADR 0040). */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { serviceSchema } from '../../../src/core/model/spec/service.ts';
import { loadImage } from '../../rig/debian-image.ts';
import { type Deployment, startDeployment } from '../../rig/deployment.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { Network, type NetworkHost } from '../../rig/network.ts';
import { NEXT_VERSION, useNextRelease } from '../../rig/next-release.ts';
import { buildPackage, changePackage } from '../../rig/packages.ts';
import { buildPostgresImage } from '../../rig/postgres-image.ts';

const next = useNextRelease();

const BOUND_MS = 180_000;
const VERSION = Math.max(...readdirSync('/usr/lib/postgresql').map(Number));
const PSQL = `/usr/lib/postgresql/${VERSION}/bin/psql`;
/** Responds to each connection and datagram with its instance and the name of the port. */
const SERVER = `
import os, select, socket
tcp = {socket.create_server(('127.0.0.1', int(os.environ['PORT_' + name]))): name for name in 'AB'}
udp = socket.socket(type=socket.SOCK_DGRAM); udp.bind(('127.0.0.1', int(os.environ['PORT_U'])))
me = os.environ['TENDRIL_INSTANCE']
while True:
  for one in select.select([udp, *tcp], [], [])[0]:
    if one is udp: udp.sendto(f'{me} U'.encode(), udp.recvfrom(9)[1])
    else: client = one.accept()[0]; client.sendall(f'{me} {tcp[one]}'.encode()); client.close()`;
/** Its datagrams always have the same source port, so they belong to one flow. */
const ASK = `
import socket, sys
host, port, protocol = sys.argv[1:]
one = socket.socket(type=socket.SOCK_DGRAM if protocol == 'udp' else socket.SOCK_STREAM)
one.settimeout(3)
if protocol == 'udp': one.bind(('', 20000))
one.connect((host, int(port)))
if protocol == 'udp': one.send(b'?')
print(one.recv(99).decode())`;
const INTRUDER = `
import socket, sys, time
listener = None
while not listener:
  try: listener = socket.create_server(('', int(sys.argv[1])))
  except OSError: time.sleep(0.1)
print(flush=True)
while True: listener.accept()[0].sendall(b'intruder')`;
/** Opens one connection to each database as soon as it starts, and never reconnects. */
const TILL = `for db in sales stock; do
  printf '%s\\n' 'select 1 \\watch 1' | ${PSQL} -h $db -U postgres >/dev/null &
done; exec sleep 1000000`;

async function run(words: readonly string[]): Promise<string> {
  const [program = '', ...args] = words;
  return (await promisify(execFile)(program, args)).stdout.trim();
}

/** Finds the first process with this variable, and the command that acts as that process. */
function findProcess(variable: string) {
  for (const pid of readdirSync('/proc').filter(Number)) {
    try {
      const entries = readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0');
      if (!entries.includes(variable)) continue;
      const user = ['setpriv', `--reuid=${statSync(`/proc/${pid}`).uid}`, '--clear-groups'];
      const env: Record<string, string> = Object.fromEntries(entries.map((one) => one.split('=')));
      return { pid: Number(pid), env, enter: ['nsenter', `--net=/proc/${pid}/ns/net`, ...user] };
    } catch {
      // The process has exited.
    }
  }
  throw new Error(`no process has ${variable}`);
}

describe.each(['engine', 'builtin'])('with --containers %s', { timeout: 600_000 }, (backend) => {
  const id = `${backend}${process.pid}`;
  const tills = ['process', 'container'].map((runtime) => `${runtime}-${id}`);
  let network: Network;
  let box: NetworkHost;
  let engine: DockerRig | undefined;
  let site: Deployment;
  let image: string;

  const apply = async (name: string, spec: object) => {
    const head = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name } };
    const update = { provenAfter: '1s' };
    const common = { stopGrace: '1s', resources: { cpu: 1, memory: '256Mi' } };
    const manifest = serviceSchema.parse({ ...head, spec: { ...common, update, ...spec } });
    await site.api('root').apply([manifest], { dryRun: false });
  };
  const query = (till: string, service: string, sql: string) => {
    const { enter, env } = findProcess(`PGAPPNAME=${till}`);
    const place = ['-h', `${env[`${service}_HOST`]}`, '-p', `${env[`${service}_PORT`]}`];
    return run([...enter, 'env', 'PGCONNECT_TIMEOUT=5', PSQL, ...place, '-Upostgres', '-Atc', sql]);
  };
  const ask = (till: string, port: number, protocol = 'tcp', service = 'ECHO') => {
    const { enter, env } = findProcess(`PGAPPNAME=${till}`);
    const words = ['/usr/bin/python3', '-c', ASK, `${env[`${service}_HOST`]}`, `${port}`, protocol];
    return run([...enter, ...words]).catch(() => 'nothing');
  };
  /** Waits until each till has sent a new query to each database. Returns the backends' pids. */
  const activeSessions = () =>
    Promise.all(
      tills.flatMap((till) =>
        ['SALES', 'STOCK'].map(async (service) => {
          const since = await query(till, service, 'select now()');
          const sql = `select pid from pg_stat_activity
            where application_name = '${till}' and query_start > '${since}'`;
          const find = async () => (await query(till, service, sql)) || null;
          return site.until(`${till} queries ${service}`, find, 30_000);
        }),
      ),
    );
  const startIntruder = async (enter: readonly string[], port: string) => {
    const [program = '', ...words] = [...enter, '/usr/bin/python3', '-c', INTRUDER, port];
    const intruder = spawn(program, words, { stdio: ['ignore', 'pipe', 'inherit'] });
    onTestFinished(() => void intruder.kill());
    await once(intruder.stdout, 'data');
  };

  beforeAll(async () => {
    const postgres = await buildPostgresImage();
    network = await Network.open();
    box = await network.add('root');
    if (backend === 'engine') engine = await startDockerRig({ place: box });
    site = await startDeployment({
      rootWorks: true,
      cpu: '16',
      memory: '4Gi',
      network: { add: async () => box },
      flags: () => ['--containers', backend],
      env: engine ? { DOCKER_HOST: engine.dockerHost } : {},
    });
    image = engine ? await loadImage(engine, postgres) : 'postgres:test';
    const push = ['--context', 'root', 'image', 'push', image, '--archive', postgres.archive];
    if (!engine) expect(await site.cli(...push)).toMatchObject({ exitCode: 0 });
    await apply('sales', {
      runtime: 'container',
      image,
      env: { POSTGRES_HOST_AUTH_METHOD: 'trust' },
      ports: [{ containerPort: 5432, reach: 'services' }],
      health: { readiness: { command: ['pg_isready', '-h', '127.0.0.1'] } },
    });
    const script = `PATH=/usr/lib/postgresql/${VERSION}/bin:$PATH
      initdb -D data -U postgres -A trust --no-sync --no-locale
      exec postgres -D data -k '' -c shared_buffers=16MB`;
    const sql = { hostPort: 5432, reach: 'services' };
    await apply('stock', {
      runtime: 'process',
      user: 'nobody',
      command: ['sh', '-ec', script],
      ports: [sql],
    });
    const ports = [{ name: 'a' }, { name: 'b' }, { name: 'u', protocol: 'udp' }];
    await apply('echo', { runtime: 'python', script: SERVER, replicas: 2, ports });
    const fixed = ports.map((port, at) => ({ ...port, hostPort: 7000 + at, reach: 'services' }));
    await apply('multi', { runtime: 'python', script: SERVER, ports: fixed });
    for (const name of ['sales', 'stock', 'multi']) await site.running('root', name, 1, BOUND_MS);
    await site.running('root', 'echo', 2, BOUND_MS);
    const uses = [
      ...[{ service: 'sales' }, { service: 'stock' }, { service: 'multi', allPorts: true }],
      { service: 'echo' },
    ];
    const till = { command: ['sh', '-c', TILL], uses };
    await apply('till-p', { ...till, runtime: 'process', env: { PGAPPNAME: tills[0] } });
    const container = { runtime: 'container', image, networks: [{ name: 'front' }] };
    await apply('till-c', { ...till, ...container, env: { PGAPPNAME: tills[1] } });
    for (const name of ['till-p', 'till-c']) await site.running('root', name, 1, BOUND_MS);
  }, 600_000);

  afterAll(async () => {
    await engine?.stop();
    await site?.abandon();
    // The resolvers of container networks outlive a node that is killed.
    if (box)
      await run(['sh', '-c', `ip netns pids ${basename(network.pathOf('root'))} | xargs -r kill`]);
    await network?.close();
  });

  test('connections/routes-survive-restart: Postgres sessions outlast a crash and a restart', async () => {
    const sessions = await activeSessions();
    const described = await site.cli('--context', 'root', 'describe', 'service', 'till-c');
    expect(described.stdout, described.stderr).toMatch(
      /till-c-\d+ +sales +sales-\d+ +kernel +- +1\n/,
    );
    await site.root.kill();
    expect(await activeSessions()).toEqual(sessions);
    await site.root.start();
    expect(await activeSessions()).toEqual(sessions);
    await site.root.stop();
    expect(await activeSessions()).toEqual(sessions);
  });

  test('connections/routes-survive-restart: Postgres sessions outlast an upgrade', async () => {
    await site.root.start();
    const sessions = await activeSessions();
    const current = await buildPackage('npm', site.directory);
    const file = await changePackage(current, { version: NEXT_VERSION, dist: next.dist });
    const upgrade = await site.cli('--context', 'root', 'upgrade', '--file', file);
    expect(upgrade, upgrade.stderr).toMatchObject({ exitCode: 0 });
    expect((await site.api('root').child('node', 'root')).software).toBe(NEXT_VERSION);
    expect(await activeSessions()).toEqual(sessions);
    await site.root.stop();
  });

  test('without tendril, connections are spread, and reach the dialled port and UDP', async () => {
    for (const till of tills) {
      expect(new Set([await ask(till, 80), await ask(till, 80)]).size).toBe(2);
      expect(await ask(till, 7001, 'tcp', 'MULTI')).toMatch(/^multi-\d+ B$/);
      expect(await ask(till, 7002, 'udp', 'MULTI')).toMatch(/^multi-\d+ U$/);
      expect(await ask(till, 7003, 'tcp', 'MULTI')).toBe('nothing');
    }
    const { env } = findProcess(`PGAPPNAME=${tills[0]}`);
    const other = [...box.command, 'setpriv', '--reuid=70001', '--clear-groups', PSQL];
    for (const host of [`${env.SALES_HOST}`, `${env.STOCK_HOST}`, '127.0.0.1'])
      await expect(run([...other, '-h', host, '-Upostgres', '-l'])).rejects.toThrow('refused');
  });

  test('connections/flows-follow-rules: a UDP flow moves to the next instance', async () => {
    if (!site.root.isRunning) await site.root.start();
    const [till = ''] = tills;
    const before = await ask(till, 9, 'udp');
    expect(before).toMatch(/^echo-\d+ U$/);
    const ports = [{ name: 'a' }, { name: 'b' }, { name: 'u', protocol: 'udp' }];
    await apply('echo', { runtime: 'python', script: `${SERVER}\n`, replicas: 2, ports });
    const hasMoved = async () => ![before, 'nothing'].includes(await ask(till, 9, 'udp'));
    await site.until('another instance responds', hasMoved, BOUND_MS);
  });

  const reachSales = (what: string) =>
    site.until(
      what,
      async () => {
        const responses = tills.map((till) => query(till, 'SALES', 'select 1').catch(() => ''));
        return (await Promise.all(responses)).every((one) => one === '1');
      },
      BOUND_MS,
    );

  test.each([
    'policy drop',
    'policy accept; ct state established accept; counter drop',
    'tcp dport 5432 drop',
  ])('a firewall with "%s" sends containers to the proxy', async (rules) => {
    if (!site.root.isRunning) await site.root.start();
    const nft = (text: string) => run([...box.command, 'nft', text]);
    await nft(`table inet own { chain out { type filter hook forward priority 0; ${rules}; }; }`);
    await reachSales('the tills reach their database behind the firewall');
    await nft('delete table inet own');
    const hasRoute = async () => (await nft('list ruleset')).match(/dnat ip to (?!127)\S+:5432/);
    await site.until('the route has returned', hasRoute, BOUND_MS);
  });

  test('the rules follow containers to new bridge ports, and return after a flush', async () => {
    if (!site.root.isRunning) await site.root.start();
    const script = `for name in $(ip -o link show type veth | sed -nE 's/^[0-9]+: ([^@]+)@.* master .*/\\1/p'); do
        ip link set $name down; ip link set $name name x\${name#?}; ip link set x\${name#?} up
      done; nft add table inet own`;
    await run([...box.command, 'sh', '-ec', script]);
    await reachSales('the tills reach their database at its new port');
    await run([...box.command, 'nft', 'flush ruleset']);
    await reachSales('the tills reach their database after the flush');
  });

  test('connections/no-stale-target: nobody inherits the port or the address of an instance', async () => {
    if (!site.root.isRunning) await site.root.start();
    const [multi] = await site.running('root', 'multi', 1, BOUND_MS);
    await site.root.kill();
    for (const { instance, pid } of site.instanceProcesses())
      if (instance === multi?.id) process.kill(pid, 'SIGKILL');
    await startIntruder([...box.command, 'setpriv', '--reuid=70001', '--clear-groups'], '7001');
    for (const till of tills) expect(await ask(till, 7001, 'tcp', 'MULTI')).toBe('nothing');
    if (!engine) return;

    const inspect = (name: string, field: string) => engine?.docker('inspect', '-f', field, name);
    const field = '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
    const sales = await engine.docker('ps', '-q', '--filter', 'label=tendril.service=sales');
    const address = await inspect(sales, field);
    await engine.docker('kill', sales);
    const neighbour = await engine.docker('run', '-d', image, 'sleep', '1000');
    expect(await inspect(neighbour, field)).toBe(address);
    const pid = await inspect(neighbour, '{{.State.Pid}}');
    await startIntruder(['nsenter', `--net=/proc/${pid}/ns/net`], '5432');
    const direct = [...box.command, '/usr/bin/python3', '-c', ASK, `${address}`, '5432', 'tcp'];
    expect(await run(direct)).toBe('intruder');
    for (const till of tills) expect(await ask(till, 5432, 'tcp', 'SALES')).toBe('nothing');
  });
});
