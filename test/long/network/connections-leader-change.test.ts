/** Connections that are opened while the leader of three replicas fails (ADR 0040). */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort } from '../../rig/free-port.ts';
import { type Group, startGroup } from '../../rig/group.ts';

const BOUND_MS = 60_000;
const REPLICAS = ['root', 'n2', 'n3'];
const SERVER = `
import os, socket
listener = socket.create_server(('127.0.0.1', int(os.environ['PORT'])))
while True:
  client, _ = listener.accept()
  client.sendall(b'served'); client.close()
`;
/** Passes on what it gets from the server, so that the test can open a connection of `uses`. */
const FORWARDER = `
import os, socket
listener = socket.create_server(('127.0.0.1', int(os.environ['PORT'])))
while True:
  client, _ = listener.accept()
  try: client.sendall(socket.create_connection((os.environ['DB_HOST'], int(os.environ['DB_PORT']))).recv(100))
  except OSError as error: client.sendall(repr(error).encode())
  client.close()
`;

let group: Group;
let publishedPort: number;
let forwarderPort: number;

/** Each replica has its own loopback address, so that all of them can open the published port. */
const hostOf = (replica: string) => `127.0.0.${REPLICAS.indexOf(replica) + 1}`;
const read = (host: string, port: number) => text(connect(port, host)).catch(String);

beforeAll(async () => {
  [publishedPort, forwarderPort] = [await freePort(), await freePort()];
  group = await startGroup({ voters: 3, host: hostOf });
  const { site } = group;
  for (const name of ['w1', 'w2']) await site.addNode(name, 'root');
  await site.apply('root', 'db', {
    command: ['/usr/bin/python3', '-c', SERVER],
    ports: [{ name: 'sql' }],
    placement: { node: 'w1' },
    publish: [{ port: publishedPort }],
  });
  await site.apply('root', 'till', {
    command: ['/usr/bin/python3', '-c', FORWARDER],
    ports: [{ name: 'http', hostPort: forwarderPort }],
    placement: { node: 'w2' },
    uses: [{ service: 'db' }],
  });
}, 4 * BOUND_MS);
afterAll(() => group?.close());

/** The responses at the published ports of these replicas, and then through `uses`. */
function readAll(replicas: readonly string[]): Promise<string[]> {
  const published = replicas.map((name) => read(hostOf(name), publishedPort));
  return Promise.all([...published, read('127.0.0.1', forwarderPort)]);
}

test.each(['killed', 'frozen'])(
  'connections/follow-the-leader: a connection waits while the leader is %s',
  { timeout: 4 * BOUND_MS },
  async (fault) => {
    const { site } = group;
    const isServed = async () => (await readAll(REPLICAS)).every((one) => one === 'served');
    await site.until('all ports respond', isServed, BOUND_MS);
    // A published port opens only on the address of --listen.
    expect(await read('127.0.0.99', publishedPort)).toContain('ECONNREFUSED');
    const leader = await group.leader();
    if (fault === 'killed') await site.node(leader).kill();
    else site.node(leader).freeze();

    const responses = await readAll(REPLICAS.filter((name) => name !== leader));

    if (fault === 'killed') await site.node(leader).start();
    else site.node(leader).thaw();
    await group.settled();
    expect(responses).toEqual(['served', 'served', 'served']);
  },
);
