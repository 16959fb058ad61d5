/** A developer waits for a moment in which a port of a one-box site is not bound (ADR 0041). */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { must } from '../../src/core/base/assert.ts';
import { type Deployment, startDeployment } from '../rig/deployment.ts';
import { freePort } from '../rig/free-port.ts';
import { Team } from '../rig/two-teams.ts';

const WAIT_MS = 60_000;
const resources = { cpu: 0.01, memory: '64Mi' };

let edge: Deployment;
let bank: Team;
let evil: Team;
let dnsPort: number;
beforeAll(async () => {
  dnsPort = await freePort();
  const dns = ['--dns', `127.0.0.1:${dnsPort}`, '--dns-zone', 'edge.test'];
  edge = await startDeployment({ flags: (name) => (name === 'ulm' ? dns : []) });
  await edge.addOrchestrator('ulm', 'root', true);
  [bank, evil] = await Promise.all([Team.create(edge, 'bank'), Team.create(edge, 'evil')]);
});
afterAll(async () => {
  await Promise.all([bank?.api.close(), evil?.api.close()]);
  await edge?.close();
});

async function applyScript(team: Team, name: string, script: string, spec = {}): Promise<void> {
  const base = { runtime: 'python', replicas: 'per-site', resources, script };
  expect(await team.apply('Service', name, { ...base, ...spec })).toMatch(/^\w+$/);
}

const serve = (text: string) => `import os, socket
server = socket.create_server(('0.0.0.0', int(os.environ['PORT'])))
while True:
    with server.accept()[0] as client:
        if client.recv(4096): client.sendall(b'HTTP/1.0 200 OK\\r\\n\\r\\n${text}')`;
const publish = (port: number) => ({ ports: [{}], publish: [{ port, at: 'per-site' }] });

async function expectResponse(port: number, expected: string): Promise<void> {
  const read = async () => (await fetch(`http://127.0.0.1:${port}`)).text();
  const isFinal = (text: string) => [expected, 'evil'].includes(text) && text;
  expect(await edge.until(expected, () => read().then(isFinal), WAIT_MS)).toBe(expected);
}

function waitForProblem(service: string, problem: string) {
  const describe = async () => (await evil.cli('get', 'service', service, '-o', 'json')).stdout;
  return edge.until(problem, async () => (await describe()).includes(problem), WAIT_MS);
}

test('ports keep their owners across an update and an offline power cut', async () => {
  const [hostPort, published] = [await freePort(), await freePort()];
  await applyScript(bank, 'till', serve('till 1'), { ports: [{ hostPort }] });
  await applyScript(bank, 'web', serve('web'), publish(published));
  await expectResponse(hostPort, 'till 1');
  await expectResponse(published, 'web');

  await applyScript(evil, 'till', serve('evil'), publish(hostPort));
  await applyScript(evil, 'web', serve('evil'), { ports: [{ hostPort: published }] });
  await applyScript(evil, 'dns', serve('evil'), publish(dnsPort));
  await waitForProblem('till', 'had it first');
  await waitForProblem('web', 'reserved for a published port');
  await waitForProblem('dns', "reserved for Tendril's DNS server");

  await applyScript(bank, 'till', serve('till 2'), { ports: [{ hostPort }] });
  await expectResponse(hostPort, 'till 2');

  await edge.root.stop();
  await edge.node('ulm').powerCut();
  await edge.node('ulm').start();
  await expectResponse(hostPort, 'till 2');
  await expectResponse(published, 'web');

  await edge.root.start();
  await edge.remove('root', 'till.bank');
  await expectResponse(hostPort, 'evil');
}, 240_000);

test('a process that binds the ports of the API and of DNS cannot stop the site', async () => {
  const box = edge.node('ulm');
  const bind = (type: string, port: number, notice: number) => `import socket, time
s = socket.socket(type=socket.${type})
s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, s.type == socket.SOCK_STREAM)
while True:
    try: s.bind(('127.0.0.1', ${port})); break
    except OSError: time.sleep(0.1)
if s.type == socket.SOCK_STREAM: s.listen()
import os; os.environ['PORT'] = '${notice}'
${serve('bound')}`;
  const notices = [await freePort(), await freePort()] as const;
  await applyScript(evil, 'api', bind('SOCK_STREAM', must(box.port, 'a port'), notices[0]));
  await applyScript(evil, 'udp', bind('SOCK_DGRAM', dnsPort, notices[1]));
  for (const name of ['api.evil', 'udp.evil']) await edge.running('root', name, 1, WAIT_MS);

  await box.stop();
  for (const notice of notices) await expectResponse(notice, 'bound');
  await box.start();
  const kills = box.log.filter(({ msg }) => msg.startsWith('killing an instance'));
  expect(kills).toMatchObject([
    { instance: expect.stringMatching(/^evil_api-/) },
    { instance: expect.stringMatching(/^evil_udp-/) },
  ]);
  await edge.remove('root', 'api.evil');
});
