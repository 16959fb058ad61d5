/**
 * Who reaches the ports of a container (ADR 0041), with a real node, engine and firewall. It
 * changes the firewall, so call it only within `inOwnNetwork`.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { serviceSchema } from '../../src/core/model/spec/service.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import type { EngineRig } from '../rig/docker.ts';

const [OPEN, NODE, SERVICES] = [8001, 8002, 8003];
const NOBODY = 'setpriv --reuid=65534 --clear-groups';
const RESTORED = 'the firewall rules were missing or changed, and have been restored';

/** Connects to the ports of an address about every 10 ms, and prints those that accept. */
const SCANNER = `import socket, sys, time
print('ready')
while True:
  for port in sys.argv[2:]:
    try: socket.create_connection((sys.argv[1], int(port)), 0.01).close(); print(port)
    except OSError: pass
  time.sleep(0.01)`;

/**
 * A process that passes a listening socket to `ACCEPTOR`, gets back a connection that belongs to
 * root, and reconnects it to the address and port in its arguments.
 */
const INTRUDER = `import ctypes, glob, os, socket, sys, time
def find_container():
  for path in glob.glob('/proc/[0-9]*'):
    try:
      if os.stat(path).st_uid == os.getuid() and open(path + '/comm').read() == 'sleep\\n': return path
    except OSError: pass
print('uid', os.getuid())
while not (container := find_container()): time.sleep(0.1)
try:
  door = socket.socket(socket.AF_UNIX); door.connect(container + '/root/door')
  listener = socket.create_server(('0.0.0.0', 0))
  client = socket.create_connection(listener.getsockname())
  socket.send_fds(door, [b'x'], [listener.fileno()])
  stolen = socket.socket(fileno=socket.recv_fds(door, 1, 1)[1][0])
  ctypes.CDLL(None).connect(stolen.fileno(), bytes(16), 16)
  stolen.connect((sys.argv[1], int(sys.argv[2])))
  print('outcome: reached', stolen.recv(4).decode())
except OSError as error: print('outcome:', type(error).__name__)
time.sleep(1000000)`;

/** A container that accepts as root, and has a second process with the user id in its argument. */
const ACCEPTOR = `import os, socket, sys, time
door = socket.socket(socket.AF_UNIX); door.bind('/door'); os.chmod('/door', 0o777); door.listen()
if os.fork() == 0:
  os.setgid(int(sys.argv[1])); os.setuid(int(sys.argv[1])); os.execv('/bin/sleep', ['sleep', '1000000'])
peer = door.accept()[0]
accepted = socket.socket(fileno=socket.recv_fds(peer, 1, 1)[1][0]).accept()[0]
socket.send_fds(peer, [b'x'], [accepted.fileno()])
time.sleep(1000000)`;

/** Answers at three ports, one for each `reach`. */
function serverSpec(image: string): object {
  const reaches = { network: OPEN, node: NODE, services: SERVICES };
  const servers = Object.values(reaches).map((port) => `nc -ll -p ${port} -e echo ${port} &`);
  const ports = Object.entries(reaches).map(([reach, containerPort]) => {
    return { name: reach, containerPort, reach };
  });
  return { image, command: ['sh', '-c', `${servers.join(' ')} wait`], ports };
}

async function sh(script: string): Promise<string> {
  return (await promisify(execFile)('sh', ['-ec', script])).stdout.trim();
}

/** The ports that answer at this address. `prefix`: the command that leads to the client. */
async function reached(prefix: string, address: string): Promise<number[]> {
  const ask = (port: number) =>
    sh(`${prefix} busybox timeout 3 busybox nc ${address} ${port} < /dev/null`).catch(() => '');
  return (await Promise.all([OPEN, NODE, SERVICES].map(ask))).filter(Boolean).map(Number);
}

class Machine {
  readonly site: Deployment;
  readonly #engine: EngineRig;

  constructor(site: Deployment, engine: EngineRig) {
    this.site = site;
    this.#engine = engine;
  }

  async apply(name: string, spec: object): Promise<void> {
    const head = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name } };
    const manifest = { ...head, spec: { runtime: 'container', stopGrace: '1s', ...spec } };
    await this.site.api('root').apply([serviceSchema.parse(manifest)], { dryRun: false });
  }

  async run(name: string, spec: object): Promise<void> {
    await this.apply(name, spec);
    await this.site.running('root', name, 1, 60_000);
  }

  async container(service: string) {
    const id = await this.#engine.docker(
      'ps',
      '-q',
      '--filter',
      `label=tendril.service=${service}`,
    );
    const [{ NetworkSettings, State }] = JSON.parse(await this.#engine.docker('inspect', id));
    const { Gateway: gateway, IPAddress: address } = NetworkSettings;
    return { id, address, gateway, enter: `nsenter --net=/proc/${State.Pid}/ns/net` };
  }

  /** Waits until the service's output matches, and returns the pattern's first group. */
  async printed(service: string, pattern: RegExp): Promise<string> {
    const [instance] = await this.site.running('root', service, 1);
    const find = async () => pattern.exec(await this.site.output('root', instance?.id ?? ''))?.[1];
    return this.site.until(`${service} prints ${pattern}`, find, 60_000);
  }

  async restorations(): Promise<number> {
    const events = await this.site.api('root').events();
    return events.filter(({ message }) => message === RESTORED).length;
  }
}

/** Leaves the containers to the node's own rules, once the node has restored Docker's. */
async function bypassDockerRules({ site }: Machine): Promise<void> {
  if (!(await sh('ip link')).includes('docker0')) return;
  const areBack = async () => (await sh('iptables -t nat -S')).includes('-j DOCKER');
  await site.until("Docker's rules are back", areBack, 10_000);
  await sh('iptables -I DOCKER-USER -j ACCEPT; iptables -t nat -I POSTROUTING ! -o lo -j ACCEPT');
}

/** Another machine, which routes everything through this one. */
async function addNeighbour(): Promise<ChildProcess> {
  const neighbour = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec sleep 1000000']);
  await once(neighbour.stdout, 'data');
  const there = `nsenter --net=/proc/${neighbour.pid}/ns/net`;
  await sh(`ip link add lan type veth peer name eth0 netns ${neighbour.pid}
    ip address add 192.0.2.1/24 dev lan; ip link set lan up
    ${there} ip address add 192.0.2.2/24 dev eth0; ${there} ip link set eth0 up
    ${there} ip route add default via 192.0.2.1`);
  return neighbour;
}

/** `moreTests`: they run last, when the firewall has been flushed. */
export function closedPortsConformance(
  engine: () => EngineRig,
  image: string,
  moreTests?: (site: () => Deployment) => void,
): void {
  describe('closed ports', () => {
    let machine: Machine;
    let neighbour: ChildProcess;

    beforeAll(async () => {
      const env = { DOCKER_HOST: engine().dockerHost };
      machine = new Machine(await startDeployment({ rootWorks: true, env }), engine());
      neighbour = await addNeighbour();
      await machine.run('db', serverSpec(image));
      const uses = [{ service: 'db', port: 'services' }];
      await machine.run('app', { image, command: ['sleep', '1000000'], uses });
    });
    afterAll(async () => {
      neighbour?.kill();
      await machine?.site.close();
    });

    containerTests(() => machine, engine, image);
    exitTests(() => machine, engine, image);
    accompliceTests(() => machine, image);
    machineTests(() => ({ machine, lan: `nsenter --net=/proc/${neighbour.pid}/ns/net` }));
    moreTests?.(() => machine.site);
  });
}

function containerTests(machine: () => Machine, engine: () => EngineRig, image: string): void {
  test.each([1, 0])('another container reaches only open ports; br_netfilter: %d', async (on) => {
    const setting = '/proc/sys/net/bridge/bridge-nf-call-iptables';
    await sh(`[ ! -e ${setting} ] || echo ${on} > ${setting}`);
    const [db, app] = [await machine().container('db'), await machine().container('app')];
    expect(await reached(app.enter, db.address)).toEqual([OPEN]);
    expect(await reached(db.enter, db.address)).toEqual([OPEN, NODE, SERVICES]);
    const used = await engine().docker('exec', app.id, 'sh', '-c', 'sleep 1 | nc db 5432');
    expect(used).toBe(String(SERVICES));
  });

  test('a closed port is never open while its container starts', async () => {
    const app = await machine().container('app');
    const next = app.address.replace(/\d+$/, (last: string) => Number(last) + 1);
    const [program = '', ...words] = app.enter.split(' ');
    const scanner = spawn(program, [
      ...words,
      'python3',
      '-uc',
      SCANNER,
      next,
      `${OPEN}`,
      `${SERVICES}`,
    ]);
    onTestFinished(() => void scanner.kill());
    let answers = '';
    scanner.stdout.on('data', (chunk) => {
      answers += chunk;
    });
    await once(scanner.stdout, 'data');
    await machine().run('late', serverSpec(image));
    await machine().site.until('the open port answers', () => answers.includes(`${OPEN}`), 10_000);
    expect(answers).not.toContain(`${SERVICES}`);
  });

  test('a container cannot pose as its node', async () => {
    const [db, app] = [await machine().container('db'), await machine().container('app')];
    const route = `${db.address} dev eth0 src ${db.gateway}`;
    // A container could send the same frames with raw sockets.
    await sh(`${app.enter} sh -ec 'ip address add ${db.gateway}/32 dev eth0
      ip route add ${route}; ip neighbour flush all'`);
    try {
      expect(await reached(app.enter, db.address)).toEqual([]);
    } finally {
      await sh(`${app.enter} ip address delete ${db.gateway}/32 dev eth0`);
    }
  });
}

function exitTests(machine: () => Machine, engine: () => EngineRig, image: string): void {
  test('a container with the address of one that has exited does not reach its services', async () => {
    await machine().run('job', {
      image,
      command: ['sh', '-c', 'while [ ! -e /stop ]; do sleep 0.1; done'],
      uses: [{ service: 'db', port: 'services' }],
      restart: { backoff: '1h', maxBackoff: '1h' },
    });
    const [job, app] = [await machine().container('job'), await machine().container('app')];
    const hosts = await engine().docker('exec', job.id, 'grep', '-w', 'db', '/etc/hosts');
    const [db] = hosts.split(/\s/);
    const ask = (enter: string) =>
      sh(`sleep 1 | ${enter} busybox timeout 3 busybox nc ${db} 5432`).catch(() => '');
    expect(await ask(job.enter)).toBe(String(SERVICES));

    await engine().docker('exec', '--detach', job.id, 'touch', '/stop');
    const { site } = machine();
    const isPaused = async () =>
      (await site.api('root').instances('job')).some(
        ({ restarts, state }) => state === 'FAILED' && restarts > 0,
      );
    await site.until('the job waits for its next restart', isPaused, 60_000);
    // Docker would give the next container this address, but Podman would not.
    await sh(`${app.enter} sh -ec 'ip address add ${job.address}/32 dev eth0
      ip route add ${db} via ${app.gateway} src ${job.address}; ip neighbour flush all'
      ip neighbour flush to ${job.address}`);
    try {
      await site.until('it is refused', async () => (await ask(app.enter)) === '', 30_000);
    } finally {
      await sh(`${app.enter} ip address delete ${job.address}/32 dev eth0`);
    }
    // The end of a fault would end its back-off, and its start would rewrite the node's rules.
    await site.remove('root', 'job');
  });
}

function accompliceTests(machine: () => Machine, image: string): void {
  test('a process gets no socket from a container, through its user id or a volume', async () => {
    const { site } = machine();
    const { address } = await machine().container('db');
    const python = ['/usr/bin/python3', '-uc'];
    const command = [...python, INTRUDER, address, `${SERVICES}`];
    const volumes = [{ name: 'data', path: 'data' }];
    await Promise.all([
      machine().run('intruder', { runtime: 'process', command }),
      machine().run('lender', { runtime: 'process', command: ['sleep', '1000000'], volumes }),
    ]);
    const uid = await machine().printed('intruder', /uid (\d+)\n/);
    // The mounts only stand in for an image that contains Python.
    const folders = ['/usr', '/lib', '/lib64'].filter((path) => existsSync(path));
    const mounts = folders.map((source) => ({ source, target: source, readOnly: true }));
    await machine().run('acceptor', { image, command: [...python, ACCEPTOR, uid], mounts });
    expect(await machine().printed('intruder', /outcome: (.+)\n/)).toBe('PermissionError');

    // The intruder could hold a descriptor of the lender's volume.
    const [before] = await site.running('root', 'lender', 1);
    await machine().apply('lender', { image, volumes: [{ name: 'data', path: '/data' }] });
    const isRefused = async () =>
      (await site.api('root').instances('lender')).some(({ reason }) =>
        reason?.includes('cannot pass from a process to a container'),
      );
    await site.until('the update is refused', isRefused, 60_000);
    const instances = await site.api('root').instances('lender');
    expect(instances.find(({ id }) => id === before?.id)?.state).toBe('RUNNING');
    await Promise.all(['intruder', 'lender', 'acceptor'].map((name) => site.remove('root', name)));
  });
}

function machineTests(context: () => { machine: Machine; lan: string }): void {
  test('programs of the node reach the address of a container as its ports allow', async () => {
    const { address } = await context().machine.container('db');
    expect(await reached(NOBODY, address)).toEqual([OPEN, NODE]);
  });

  test('the node reports no missing rules of the engine while they are there', async () => {
    const { site } = context().machine;
    const before = await context().machine.restorations();
    await sh(`nft delete table inet tendril-${site.root.uid}`);
    const isRestored = async () => (await context().machine.restorations()) > before;
    await site.until('the rules are back', isRestored, 10_000);
    expect((await site.cli('get', 'nodes')).stdout).toMatch(/ready /);
  });

  test.each([
    'flush ruleset',
    'delete table inet $table',
    'flush table bridge $table',
    'insert rule inet $table guard_sent accept',
  ])('the rules are back within 10 s after `nft %s`, with an event', async (command) => {
    const { lan, machine } = context();
    const before = await machine.restorations();
    const list = 'nft list table inet $table; nft list table bridge $table';
    const run = (script: string) => sh(`table=tendril-${machine.site.root.uid}; ${script}`);
    const rules = await run(list);
    await run(`nft ${command}`);
    const areBack = async () => (await run(list).catch(() => '')) === rules;
    await machine.site.until('the rules are back', areBack, 10_000);
    const hasEvent = async () => (await machine.restorations()) === before + 1;
    await machine.site.until('there is one more event', hasEvent, 10_000);
    const { address } = await machine.container('db');
    expect(await reached(NOBODY, address)).toEqual([OPEN, NODE]);
    await bypassDockerRules(machine);
    expect(await reached(lan, address)).toEqual([OPEN]);
  });
}

const BACK = {
  name: 'back',
  enableIpv6: true,
  subnets: [{ subnet: '10.78.0.0/24' }, { subnet: 'fd00:78::/64' }],
};
const SIDE = { name: 'side', subnets: [{ subnet: '10.79.0.0/24' }] };
const ALL_PORTS = [OPEN, NODE, SERVICES];

/** The same rules for containers that have joined networks. The engine must resolve their names. */
export function closedPortsOnNetworksConformance(engine: () => EngineRig, image: string): void {
  describe('closed ports on networks', () => {
    const [back4, back6, side4] = ['10.78.0.50', 'fd00:78::50', '10.79.0.50'];
    const idle = { image, command: ['sleep', '1000000'] };
    let machine: Machine;
    let neighbour: ChildProcess;
    const runDb = (env: object) => {
      const back = { ...BACK, ipv4Address: back4, ipv6Address: back6 };
      const networks = [back, { ...SIDE, ipv4Address: side4 }];
      return machine.run('db', { ...serverSpec(image), env, networks });
    };

    beforeAll(async () => {
      const env = { DOCKER_HOST: engine().dockerHost };
      machine = new Machine(await startDeployment({ rootWorks: true, env }), engine());
      neighbour = await addNeighbour();
      const uses = [{ service: 'db', port: 'services' }];
      const networks = [{ name: 'a', internal: true }, { name: 'b' }, { name: 'c', priority: 1 }];
      await Promise.all([
        runDb({}),
        machine.run('member', { ...idle, networks: [BACK] }),
        machine.run('user', { ...idle, uses, networks }),
        machine.run('dialler', { ...idle, uses: [{ service: 'db', allPorts: true }] }),
      ]);
    });
    afterAll(async () => {
      neighbour?.kill();
      await machine?.site.close();
    });

    test.each([1, 0])('a member reaches all ports; br_netfilter: %d', async (on) => {
      await sh(`for s in /proc/sys/net/bridge/bridge-nf-call-ip*; do
        [ ! -e $s ] || echo ${on} > $s; done`);
      const { enter } = await machine.container('member');
      for (const address of [back4, back6])
        expect(await reached(enter, address)).toEqual(ALL_PORTS);
    });

    test('a container on other networks reaches the service that it uses', async () => {
      const { id } = await machine.container('user');
      const used = await engine().docker('exec', id, 'sh', '-c', 'sleep 1 | nc db 5432');
      expect(used).toBe(String(SERVICES));
    });

    test('with allPorts, a connection keeps its port number', async () => {
      const { id } = await machine.container('dialler');
      const dial = (port: number | string) =>
        engine().docker('exec', id, 'sh', '-c', `sleep 2 | nc db ${port}; true`);
      const responses = await Promise.all([NODE, SERVICES, 8004, '$DB_PORT'].map(dial));
      expect(responses).toEqual([`${NODE}`, `${SERVICES}`, '', `${OPEN}`]);
    });

    test('programs of the node reach each address as its ports allow', async () => {
      for (const address of [back4, side4])
        expect(await reached(NOBODY, address)).toEqual([OPEN, NODE]);
      expect(await reached(NOBODY, back6)).toEqual([OPEN]);
    });

    test('an update keeps the fixed address, and never opens a closed port', async () => {
      const [program = '', ...words] = NOBODY.split(' ');
      const ports = [`${OPEN}`, `${SERVICES}`];
      const scanner = spawn(program, [
        ...words,
        '/usr/bin/python3',
        '-uc',
        SCANNER,
        side4,
        ...ports,
      ]);
      onTestFinished(() => void scanner.kill());
      let answers = '';
      scanner.stdout.on('data', (chunk) => {
        answers += chunk;
      });
      const before = await machine.container('db');
      await runDb({ VERSION: '2' });
      const isReplaced = async () => {
        const { id } = await machine.container('db').catch(() => before);
        return id !== before.id && (await reached('', back4)).length === ALL_PORTS.length;
      };
      await machine.site.until('the new instance responds', isReplaced, 60_000);
      await machine.site.running('root', 'db', 1, 60_000);
      expect(answers).toContain(`${OPEN}`);
      expect(answers).not.toContain(`${SERVICES}`);
    });

    test("without the engine's rules, others still reach only open ports", async () => {
      const before = await machine.restorations();
      await sh('nft flush ruleset');
      const isRestored = async () => (await machine.restorations()) > before;
      await machine.site.until('the rules are back', isRestored, 10_000);
      await bypassDockerRules(machine);
      const { enter } = await machine.container('user');
      for (const outsider of [enter, `nsenter --net=/proc/${neighbour.pid}/ns/net`])
        for (const address of [back4, side4])
          expect(await reached(outsider, address)).toEqual([OPEN]);
    });
  });
}
