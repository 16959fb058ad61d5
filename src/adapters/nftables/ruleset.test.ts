/** The rules in a real firewall, in a network of their own. So this test needs root. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Network, type NetworkHost } from '../../../test/rig/network.ts';
import { type InstanceRules, KEPT_PORT_SOURCE } from '../../ports/network-rules.ts';
import { tableOf } from './ruleset.ts';

let network: Network;
let machine: NetworkHost;
let other: NetworkHost;

beforeAll(async () => {
  network = await Network.open();
  machine = await network.add('machine');
  other = await network.add('other');
});
afterAll(() => network?.close());

const OWN = 70_001;
const PORTS = { service: 5001, network: 5002, node: 5003, services: 5004 };
const ADDRESS = '127.77.19.137';
/** Answers each connection with the port on which it listens. */
const SERVER = `
const { createServer } = require('node:net');
const listen = (port, host) => createServer((socket) => socket.end(String(port))).listen(port, host);
const all = [listen(${PORTS.service}, '${ADDRESS}'), listen(5432)];
for (const port of [${PORTS.network}, ${PORTS.node}, ${PORTS.services}]) all.push(listen(port));
Promise.all(all.map((one) => new Promise((done) => one.once('listening', done)))).then(() => console.log('ready'));
`;

async function run(host: NetworkHost, uid: number, command: string): Promise<string> {
  const as = ['setpriv', `--reuid=${uid}`, '--clear-groups', 'bash', '-c', command];
  const [program = '', ...words] = [...host.command, ...as];
  const { stdout } = await promisify(execFile)(program, words);
  return stdout;
}

/** What answers there; `refused` if nothing does. */
const ask = (host: NetworkHost, uid: number, address: string, port: number) =>
  run(host, uid, `(exec 3<>/dev/tcp/${address}/${port} && cat <&3) 2> /dev/null || echo refused`);

async function setRules(instances: readonly InstanceRules[]): Promise<void> {
  await run(
    machine,
    0,
    `nft -f - <<'END'\n${tableOf('inet', 'tendril-test', instances).text}\nEND`,
  );
}

it('leads an instance to the services that it uses, and closes ports for others', async () => {
  const [program = '', ...words] = [...machine.command, process.execPath, '-e', SERVER];
  const server = spawn(program, words, { stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    await once(server.stdout, 'data');
    const listener = { host: ADDRESS, port: PORTS.service };
    const rules: InstanceRules = {
      client: { uid: OWN },
      services: [{ address: ADDRESS, listener }],
      closed: [
        { port: PORTS.node, protocol: 'tcp', reach: 'node' },
        { port: PORTS.services, protocol: 'tcp', reach: 'services' },
      ],
    };
    await setRules([rules]);
    await setRules([rules]);
    // Another program listens on all addresses at this port.
    expect(await ask(machine, OWN, ADDRESS, 5432)).toBe('5001');
    expect(await ask(machine, OWN, ADDRESS, PORTS.service)).toBe('5001');
    expect(await ask(machine, OWN, '127.0.0.1', 5432)).toBe('5432');
    const otherUser = OWN + 1;
    for (const port of [5432, PORTS.service])
      expect(await ask(machine, otherUser, ADDRESS, port)).toBe('refused\n');

    const reached = async (host: NetworkHost, uid: number) => {
      const ports = [PORTS.network, PORTS.node, PORTS.services];
      const answers = await Promise.all(ports.map((port) => ask(host, uid, machine.address, port)));
      return answers.filter((answer) => answer !== 'refused\n').map(Number);
    };
    expect(await reached(machine, OWN)).toEqual([PORTS.network, PORTS.node, PORTS.services]);
    expect(await reached(machine, otherUser)).toEqual([PORTS.network, PORTS.node]);
    expect(await reached(other, 0)).toEqual([PORTS.network]);
    // A container can choose its user id, which counts only in the machine's own network.
    expect(await reached(other, OWN)).toEqual([PORTS.network]);
    expect(await reached(machine, 0)).toEqual([PORTS.network, PORTS.node, PORTS.services]);

    await setRules([]);
    expect(await run(machine, 0, 'nft list tables')).toBe('');
  } finally {
    server.kill();
  }
});

/** Connects to its own listeners, and prints the source that they see, over TCP and over UDP. */
const SOURCES = `import socket
tcp = socket.create_server(('${ADDRESS}', ${PORTS.service}))
udp = socket.socket(type=socket.SOCK_DGRAM); udp.bind(tcp.getsockname()); udp.settimeout(5)
for port in 80, 80, 8883:
  client = socket.create_connection(('${ADDRESS}', port), 5); print(*tcp.accept()[1])
socket.socket(type=socket.SOCK_DGRAM).sendto(b'x', ('${ADDRESS}', 514)); print(*udp.recvfrom(1)[1])`;

it('tells the listener which port a process has dialled', async () => {
  const listener = { host: ADDRESS, port: PORTS.service };
  const services = [{ address: ADDRESS, listener, keepsPort: true }];
  await setRules([{ client: { uid: 0 }, services, closed: [] }]);
  const output = await run(machine, 0, `python3 - <<'END'\n${SOURCES}\nEND`);
  const sources = output.trim().split('\n');
  expect(sources.map((line) => line.split(' '))).toEqual(
    ['80', '80', '8883', '514'].map((port) => [expect.stringMatching(KEPT_PORT_SOURCE), port]),
  );
});

const FIRST_DATAGRAM = `import socket
udp = socket.socket(type=socket.SOCK_DGRAM); udp.bind(('', ${PORTS.services})); print(flush=True)
print(udp.recv(4) == b'root')`;

it('keeps a socket of the kernel from a closed port', async () => {
  const [program = '', ...words] = [...other.command, 'python3', '-c', FIRST_DATAGRAM];
  const server = spawn(program, words, { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(server.stdout, 'data');
  const port = PORTS.services;
  const closed = [{ port, containerPort: port, protocol: 'udp', reach: 'services' } as const];
  await setRules([
    { client: { address: other.address, gateway: machine.address }, services: [], closed },
  ]);
  const received = once(server.stdout, 'data');
  // The tunnel sends the ARP request for 10.9.9.2 from a socket that belongs to no user.
  await run(
    machine,
    0,
    `ip link add tunnel type vxlan id 1 remote ${other.address} dstport ${port} &&
     ip address add 10.9.9.1/24 dev tunnel && ip link set tunnel up &&
     echo > /dev/udp/10.9.9.2/9 && printf root > /dev/udp/${other.address}/${port}`,
  );
  expect(String(await received).trim()).toBe('True');
});
