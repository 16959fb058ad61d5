/** Services that use others on the same node, at the same site, and at another one (ADR 0040). */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { chmod, readFile, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { addAbortSignal } from 'node:stream';
import { text } from 'node:stream/consumers';
import { connect as connectSecurely } from 'node:tls';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Authority, makeAuthority } from '../../src/adapters/tls/authority.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { freePort } from '../rig/free-port.ts';
import { rawRequest } from '../rig/raw-request.ts';

const run = promisify(execFile);

let site: Deployment;
beforeAll(async () => {
  site = await startDeployment({ nodes: 1, clusters: { garching: 2, milan: 1 } });
});
afterAll(() => site?.close());

const SERVER = `
import http.server, os
class Handler(http.server.BaseHTTPRequestHandler):
  def do_GET(self):
    self.send_response(200); self.end_headers(); self.wfile.write(os.environ['NODE'].encode())
http.server.HTTPServer(('127.0.0.1', int(os.environ['PORT'])), Handler).serve_forever()
`;
const RAW_SERVER = `
import contextlib, os, socket
listener = socket.create_server(('127.0.0.1', int(os.environ['PORT'])))
while True:
  user, _ = listener.accept()
  received = b''
  with user, contextlib.suppress(ConnectionError):
    while not received.endswith(b'hello'):
      more = user.recv(1000)
      if not more: break
      received += more
    user.sendall(repr(received).encode())
`;
const CLIENT = `
import os, sys, time, urllib.request
addresses = [os.path.expandvars(word) for word in sys.argv[1:]]
log = open(os.environ['LOG'], 'a') if 'LOG' in os.environ else None
get = lambda address: urllib.request.urlopen('http://' + address, timeout=5).read().decode()
while True:
  try: print(*addresses, *map(get, addresses), flush=True, file=log)
  except Exception as error: print('failed', error, flush=True)
  time.sleep(0.2)
`;

function apply(name: string, spec: object) {
  const manifest = { apiVersion: 'tendril/v1', kind: 'Service', metadata: { name }, spec };
  return site.api('root').apply([manifest as never], { dryRun: false });
}

const env = { NODE: `\${node.name}` };
const ports = [{ name: 'http', reach: 'services' }];
const server = { runtime: 'python', script: SERVER, env, ports };
/** `addresses` may contain variables of its environment. */
const clientOf = (service: string, ...addresses: string[]) => ({
  runtime: 'python',
  script: CLIENT,
  args: addresses,
  uses: [{ service }],
});

/** Whether an unrelated process on this machine can connect. */
function isOpen(address: string, port: number): Promise<boolean> {
  const connect = ['bash', '-c', `: < /dev/tcp/${address}/${port}`];
  return run('setpriv', ['--reuid=70001', '--clear-groups', ...connect]).then(
    () => true,
    () => false,
  );
}

test('a service reaches another one at any site, also after it has moved', async () => {
  await apply('db', { ...server, placement: { node: 'garching-1' } });
  // Another program of the machine listens on the port that the clients use.
  const other = createServer((socket) => socket.on('error', () => undefined).end('other'));
  await once(other.listen(0, '0.0.0.0'), 'listening');
  const { port } = other.address() as AddressInfo;
  const client = clientOf('db', `db:${port}`, '$DB_ADDRESS');
  const nodes = ['garching-1', 'garching-2', 'milan-1', 'root-1'];
  for (const node of nodes) await apply(`to-${node}`, { ...client, placement: { node } });
  /** The address at which the client has reached the server. */
  const answer = (client: string, server: string) =>
    site.until(
      `${server} answers the client on ${client}`,
      async () => {
        const run = await site.cli('--context', 'root', 'logs', `to-${client}`, '--tail', '1');
        return new RegExp(`(127\\.77\\.\\S+):\\d+ ${server} ${server}\n`).exec(run.stdout)?.[1];
      },
      20_000,
    );
  for (const node of nodes) await answer(node, 'garching-1');
  const { stdout } = await site.cli('--context', 'root', 'describe', 'service', 'to-garching-2');
  expect(stdout).toMatch(/to-garching-2-\d+ +db +\S+ +(direct|orchestrators) +\S+ ms/);
  await apply('db', { ...server, placement: { node: 'milan-1' } });
  let address = '';
  for (const node of nodes) address = await answer(node, 'milan-1');

  // Other users of the machine reach neither the addresses of the clients nor the service.
  const running = (await site.api('root').instances('db')).find(({ state }) => state === 'RUNNING');
  const [served] = running?.endpoints ?? [];
  expect(served?.address).toBe('127.0.0.1');
  expect(await isOpen('127.0.0.1', port)).toBe(true);
  expect(await isOpen(address, port)).toBe(false);
  expect(await isOpen('127.0.0.1', served?.port ?? 0)).toBe(false);
  other.close();
});

test('a node with connections ends when it is stopped, and serves them after its next start', async () => {
  const placement = { node: 'garching-2' };
  await apply('stock', { ...server, placement: { node: 'milan-1' } });
  await apply('till', { ...clientOf('stock', '$STOCK_ADDRESS'), placement });
  const says = (text: string) => async () =>
    (await site.cli('--context', 'root', 'logs', 'till', '--tail', '1')).stdout.includes(text);
  await site.until('milan-1 answers', says(' milan-1'), 20_000);
  expect(await site.node('milan-1').stop()).toBe(0);
  await site.until('nothing answers', says('failed'), 20_000);
  const describe = () => site.cli('--context', 'root', 'describe', 'service', 'till');
  const saysWhy = async () => /till-\d+ cannot reach stock: \w/.test((await describe()).stdout);
  await site.until('the failure is described', saysWhy, 20_000);
  await site.node('milan-1').start();
  await site.until('milan-1 answers again', says(' milan-1'), 10_000);
});

/** The root publishes it without TLS, milan with it. Its node ends TLS. */
test('users reach a service at each orchestrator that publishes it', async () => {
  const [port, tlsPort] = [await freePort(), await freePort()];
  const authority = new Authority(await makeAuthority(Date.now()));
  const identity = await authority.makeServerIdentity(['shop.example.org'], Date.now());
  const data = { certificate: identity.certificatePem, key: identity.keyPem };
  const head = { apiVersion: 'tendril/v1', metadata: { name: 'shop' } };
  const publish = [
    { port },
    {
      at: ['milan'],
      port: tlsPort,
      host: 'shop.example.org',
      certificate: 'shop',
      proxyProtocol: true,
    },
  ];
  const server = { runtime: 'python', script: RAW_SERVER, ports };
  const spec = { ...server, placement: { node: 'garching-1' }, publish };
  const resources = [
    { ...head, kind: 'Secret', spec: { data } },
    { ...head, kind: 'Service', spec },
  ];
  await site.api('root').apply(resources as never, { dryRun: false });
  const answerTo = async (open: () => Socket) => {
    const socket = open();
    addAbortSignal(AbortSignal.timeout(5_000), socket);
    socket.on('error', () => undefined).write('hello');
    return text(socket).catch(() => '');
  };
  await site.until(
    'the root connects users',
    async () => (await answerTo(() => connect(port, '127.0.0.1'))) === "b'hello'",
    20_000,
  );
  const host = { host: '127.0.0.1', servername: 'shop.example.org', ca: identity.caPem };
  await site.until(
    'milan connects users who speak TLS, and names their address',
    async () =>
      (await answerTo(() => connectSecurely({ ...host, port: tlsPort }))).includes('QUIT'),
    20_000,
  );
  // `--listen 127.0.0.1` closes these ports on every other address.
  for (const one of [port, tlsPort])
    await expect(text(connect(one, '127.0.0.2').end())).rejects.toThrow('ECONNREFUSED');
  const described = await site.cli('--context', 'root', 'describe', 'service', 'shop');
  expect(described.stdout).toMatch(new RegExp(`milan +127.0.0.1:${tlsPort} +shop.example.org`));
  // The instance has a closed port, so DNS sends its users to a published one.
  expect(await site.api('root').resolve('shop', '203.0.113.7')).toMatchObject({ port });
  await site.remove('root', 'shop');
});

test('services that are new in one request start near each other', async () => {
  const service = (name: string, spec: object) =>
    ({
      apiVersion: 'tendril/v1',
      kind: 'Service',
      metadata: { name },
      spec: { runtime: 'process', command: ['sleep', '1000'], ...spec },
    }) as never;
  const resources = [
    service('queue', { placement: { node: 'garching-2' } }),
    service('shop', { uses: [{ service: 'queue', near: 'node' }] }),
    // Its node and that of the queue have measured their round trips.
    service('page', {
      uses: [{ service: 'queue', near: '1s' }],
      placement: { node: 'garching-1' },
    }),
  ];
  await site.api('root').apply(resources, { dryRun: false });
  const wanted = [
    'queue garching/garching-2',
    'page garching/garching-1',
    'shop garching/garching-2',
  ];
  await site.until(
    wanted.join(', '),
    async () => {
      const instances = await site.api('root').instances();
      const running = instances.filter(({ state }) => state === 'RUNNING');
      const places = running.map(({ node, service }) => `${service} ${node}`);
      return wanted.every((place) => places.includes(place));
    },
    20_000,
  );
});

test('Prometheus reads the metrics of an instance through the root', async () => {
  const ports = [{ name: 'metrics', reach: 'services' }];
  await apply('measured', { ...server, ports, placement: { node: 'milan-1' } });
  await site.running('root', 'measured', 1);
  const { caPem, server: url, token } = await site.target('root');
  const get = async (path: string) =>
    (await rawRequest(url + path, { caPem: caPem ?? '', token })).text;
  const [{ labels, targets }] = JSON.parse(await get('/v1/prometheus-targets'));
  expect([targets, labels.service]).toEqual([[url.replace('https://', '')], 'measured']);
  expect(await get(labels.__metrics_path__)).toBe('milan-1');
});

const DATAGRAM_SERVER = `
import os, socket
server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
server.bind(('127.0.0.1', int(os.environ['PORT'])))
while True: data, client = server.recvfrom(100); server.sendto(data + b' back', client)
`;
const DATAGRAM_CLIENT = `
import socket, time
client = socket.socket(socket.AF_INET, socket.SOCK_DGRAM); client.settimeout(1)
while True:
  try: client.sendto(b'there and', ('echo', 7)); print(client.recv(100).decode(), flush=True)
  except Exception as error: print('failed', error, flush=True)
  time.sleep(0.2)
`;

test('datagrams reach a service by its name', async () => {
  const ports = [{ name: 'echo', protocol: 'udp' }];
  const placement = { node: 'milan-1' };
  await apply('echo', { runtime: 'python', script: DATAGRAM_SERVER, ports, placement });
  const client = { ...clientOf('echo'), script: DATAGRAM_CLIENT, placement: { node: 'root-1' } };
  await apply('caller', client);
  await site.until(
    'they come back',
    async () =>
      (await site.cli('--context', 'root', 'logs', 'caller')).stdout.includes('there and back'),
    20_000,
  );
});

test('a service without instances starts one for its first connection', async () => {
  const selfOrganising = { min: 0, max: 1 };
  const ports = [{ name: 'http', hostPort: await freePort() }];
  const placement = { node: 'milan-1' };
  await apply('lazy', { ...server, replicas: 0, selfOrganising, ports, placement });
  const script = CLIENT.replace('timeout=5', 'timeout=30');
  await apply('patient', { ...clientOf('lazy', 'lazy:80'), script, placement: { node: 'root-1' } });
  await site.until(
    'it answers',
    async () => (await site.cli('--context', 'root', 'logs', 'patient')).stdout.includes('milan-1'),
    20_000,
  );
});

test('nodes of one network connect directly, also while their orchestrators are away', async () => {
  const log = join(site.directory, 'answers');
  await writeFile(log, '');
  await chmod(log, 0o666);
  await apply('cache', { ...server, placement: { node: 'garching-1' } });
  const placement = { node: 'garching-2' };
  await apply('direct', { ...clientOf('cache', 'cache:80'), env: { LOG: log }, placement });
  await site.until(
    'they are connected directly',
    async () =>
      / direct /.test(
        (await site.cli('--context', 'root', 'describe', 'service', 'direct')).stdout,
      ),
    20_000,
  );
  for (const name of ['root', 'garching']) await site.node(name).kill();
  const before = (await readFile(log, 'utf8')).length;
  await site.until(
    'new connections succeed',
    async () => (await readFile(log, 'utf8')).slice(before).includes('garching-1\n'),
    10_000,
  );
  for (const name of ['root', 'garching']) await site.node(name).start();
});
