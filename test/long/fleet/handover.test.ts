/** Handover between two sites: browsers, containers, and users who do not arrive (ADR 0047). */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { runProgram } from '../../rig/child-program.ts';
import { type DockerRig, startDockerRig } from '../../rig/docker.ts';
import { HandoverRig, type MovingUser, PLAIN_SERVER } from '../../rig/handover.ts';
import { buildPythonImage } from '../../rig/python-image.ts';
import { throughout } from '../../rig/until.ts';

/** A DNS forwarder that sends no client subnet. */
const FORWARDER = `const { createSocket } = require('node:dgram');
const server = createSocket('udp4').bind(53, () => console.log('listening'));
server.on('message', (query, { address, port }) => {
  const upstream = createSocket('udp4');
  upstream.on('message', (answer) => server.send(answer, port, address, () => upstream.close()));
  upstream.send(query, 53, process.argv[1]);
});`;

const engines: DockerRig[] = [];
let rig: HandoverRig;
let image: string;

beforeAll(async () => {
  const python = await buildPythonImage(['http.server', 'encodings.idna']);
  image = python.name;
  rig = await HandoverRig.start({
    layout: 'two sites',
    async prepare(_, place) {
      const engine = await startDockerRig({ place });
      engines.push(engine);
      await engine.docker('load', '--input', python.archive);
      return { ...place, command: [...place.command, 'env', `DOCKER_HOST=${engine.dockerHost}`] };
    },
  });
});
afterAll(async () => {
  await rig?.close();
  await Promise.all(engines.map((engine) => engine.stop()));
});

async function expectHandover(user: MovingUser, withinMs: number): Promise<void> {
  await rig.slowDown(user);
  const { atMs } = await rig.untilEvent(user, 'are directed', 90_000);
  expect((await rig.untilServed(user, 'near', 120_000)) - atMs).toBeLessThan(withinMs);
  await rig.untilEvent(user, 'have arrived', 30_000);
  await user.stop();
  expect(user.failures).toEqual([]);
}

/** The move fails, the unused instance stops, and no other one takes its place. */
async function expectFailure(user: MovingUser, service: string, cause: string): Promise<void> {
  const { site } = rig;
  await rig.slowDown(user);
  const { message } = await rig.untilEvent(user, 'have not arrived', 200_000);
  expect(message).toContain(cause);
  const isAlone = async () => (await site.api('root').instances(service)).length === 1;
  await site.until('the unused instance has stopped', isAlone, 60_000);
  const { stdout } = await site.cli('--context', 'root', 'describe', 'service', service);
  expect(stdout).toMatch(new RegExp(`Users who have not arrived:\n.*\n +${user.network} `));
  expect(stdout).toContain(cause);
  expect(await user.lastAnswer()).toBe(rig.names.far);
  await user.stop();
}

test.concurrent('an unchanged Chromium moves with handover: close', async () => {
  await rig.applyPlain('page', 8000, { handover: 'close' });
  await expectHandover(await rig.startUser('chromium', 'page', 8000), 90_000);
}, 400_000);

test.concurrent('Chromium with the library moves at once', async () => {
  await rig.applyAware('app', 8010);
  await expectHandover(await rig.startUser('chromium-library', 'app', 8010), 10_000);
}, 400_000);

test.concurrent('handover: close closes the connections of a container', async () => {
  const command = ['/usr/bin/python3', '-c', PLAIN_SERVER];
  const ports = [{ containerPort: 8080, hostPort: 8020 }];
  await rig.apply('boxed', { runtime: 'container', image, command, ports }, { handover: 'close' });
  await expectHandover(await rig.startUser('keep-alive', 'boxed', 8020), 30_000);
}, 400_000);

test.concurrent('a client that never closes is reported', async () => {
  await rig.applyPlain('kept', 8030, { idleAfter: '20s' });
  const user = await rig.startUser('keep-alive', 'kept', 8030);
  await expectFailure(user, 'kept', 'they keep their connection');
}, 400_000);

test.concurrent('a resolver without client subnet is reported', async ({ onTestFinished }) => {
  const { command, address } = rig.resolver;
  const forward = [process.execPath, '--eval', FORWARDER, rig.addressOf('root')];
  const forwarder = runProgram(['env', ...command, ...forward]);
  onTestFinished(() => void forwarder.process.kill());
  await rig.applyPlain('resolved', 8040, { idleAfter: '20s', handover: 'close' });
  await rig.site.until('the forwarder listens', async () => forwarder.lines.length > 0, 10_000);
  const user = await rig.startUser('keep-alive', 'resolved', 8040, address);
  await expectFailure(user, 'resolved', 'resolver probably sends no client subnet');
}, 400_000);

test.concurrent('a container whose users send only UDP is not idle', async ({ onTestFinished }) => {
  const { site } = rig;
  const command = ['/usr/bin/python3', '-c', PLAIN_SERVER];
  const ports = [
    { name: 'control', containerPort: 8080, hostPort: 8050 },
    { name: 'voice', containerPort: 9000, hostPort: 8051, protocol: 'udp' as const },
  ];
  const send = `const socket = require('node:dgram').createSocket('udp4');
setInterval(() => socket.send('hello', 8051, process.argv[1]), 400);`;
  const program = [process.execPath, '--eval', send, rig.addressOf(rig.names.far)];
  const sender = runProgram(['env', ...rig.resolver.command, ...program]);
  onTestFinished(() => void sender.process.kill());
  const rules = { min: 0, idleAfter: '5s' };
  await rig.apply('voice', { runtime: 'container', image, command, ports }, rules);
  const count = async () => (await site.api('root').instances('voice')).length;
  await throughout('the instance runs', async () => (await count()) === 1, 25_000);
  sender.process.kill();
  await site.until('the instance has stopped', async () => (await count()) === 0, 60_000);
}, 400_000);
