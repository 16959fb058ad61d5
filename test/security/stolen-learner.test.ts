/** What the files of a learner give a thief, in a group with two voters (ADR 0014). */

import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { encodeFrame } from '../../src/adapters/peer/frames.ts';
import { openPeerWebSocket } from '../../src/adapters/peer/peer-dial.ts';
import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { call } from '../../src/adapters/tls/call.ts';
import { dialOptions } from '../../src/adapters/tls/dial.ts';
import { joinGroup } from '../../src/adapters/tls/join-client.ts';
import { CliRig } from '../../src/cli/testing/cli-rig.ts';
import { type Group, startGroup } from '../rig/group.ts';

const FORGED_TERM = 1_000;

let group: Group;
beforeAll(async () => {
  group = await startGroup({ voters: 3, nodes: 1 });
  const before = read('n3', 'replica.pem');
  await group.setRole('n3', 'learner');
  await group.site.until('a new certificate', () => read('n3', 'replica.pem') !== before, 20_000);
  await group.site.node('n3').stop();
});
afterAll(() => group?.site.close());

const read = (node: string, file: string) =>
  readFileSync(join(group.site.node(node).directory, 'documents', file), 'utf8');
const urlOf = (node: string) => `https://127.0.0.1:${group.site.node(node).port}`;
const readStolen = () => ({
  caPem: read('n3', 'ca.pem'),
  certificatePem: read('n3', 'replica.pem'),
  keyPem: read('n3', 'replica-key.pem'),
});

test("only a learner's join command names its address", async () => {
  const rig = await CliRig.open();
  onTestFinished(() => rig.close());
  await group.site.node('n3').start();
  const { token = '' } = await group.site.target('root');
  const options = { terminal: true, env: { TENDRIL_SERVER: urlOf('n3'), TENDRIL_TOKEN: token } };
  const findUrl = async (role: string) =>
    /--join (\S+)/.exec((await rig.run(`token create --role ${role}`, options)).stderr)?.[1];
  expect([urlOf('root'), urlOf('n2')]).toContain(await findUrl('worker'));
  expect(await findUrl('learner')).toBe(urlOf('n3'));
  await group.site.node('n3').stop();
});

test('a voter neither follows it nor gives it the CA key', async () => {
  const [trust, url] = [readStolen(), urlOf('root')];
  const link = openPeerWebSocket({
    to: { id: 'root', name: 'root', url, role: 'voter' },
    path: [],
    openStream: () => Promise.reject(new Error('the link is direct')),
    number: 1_000,
    tls: () => dialOptions(trust),
  });
  onTestFinished(() => link.terminate());
  await once(link, 'message');
  const position = { previousIndex: 0, previousTerm: 0, commit: 0, entries: [] };
  const timing = { round: 0, sentAtMs: 0, electionTimeoutMs: 150, quiesce: false };
  link.send(encodeFrame({ type: 'append', term: FORGED_TERM, ...position, ...timing }));
  const members = [{ id: 'zz', name: 'zz', url: 'https://[', role: 'voter' }] as const;
  link.send(encodeFrame({ type: 'membership', term: 0, version: 2 ** 40, members }));
  link.ping();
  await once(link, 'pong');
  await group.site.apply('root', 'after-the-attack', { replicas: 0 });
  expect((await group.view('root')).term).toBeLessThan(FORGED_TERM);

  const secrets = call({ url, trust, method: 'POST', path: '/v1/replicas/secrets', body: {} });
  await expect(secrets).rejects.toMatchObject({ code: 'forbidden' });
});

test('it cannot announce an address that the voters could not pass on', async () => {
  const path = '/v1/replicas/move';
  const request = { url: urlOf(await group.leader()), trust: readStolen(), path };
  const move = (host: string) =>
    call({
      ...request,
      method: 'POST',
      body: { url: `https://${host}:1`, software: '0.1.0', protocol: 1 },
    });
  for (const host of ['a'.repeat(291), '\u4f8b.example', 'a"b'])
    await expect(move(host)).rejects.toMatchObject({ code: 'invalid_request' });
  await move('127.0.0.1');
});

test('it sees no token of a joining voter, and cannot tell a joining learner who votes', async () => {
  const { site } = group;
  await site.node('n3').start();
  onTestFinished(async () => void (await site.node('n3').stop()));
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const joinWithTokenOf = async (role: 'voter' | 'learner') =>
    joinGroup({
      at: urlOf('n3'),
      token: await site.token('root', role),
      role: 'learner',
      id: 'n4',
      name: 'n4',
      url: 'https://127.0.0.1:1',
      works: false,
      serverNames: ['127.0.0.1'],
      keyPem: String(privateKey.export({ type: 'pkcs8', format: 'pem' })),
      clock: systemClock,
    });
  await expect(joinWithTokenOf('voter')).rejects.toThrow('tendril node promote n4');
  const joined = await joinWithTokenOf('learner');
  expect(joined.group.map(({ role }) => role)).toEqual(Array(4).fill('learner'));
});

test('its removal warns that it may have the only copies of backups', async () => {
  const { stderr } = await group.site.cli('--context', 'root', 'node', 'remove', 'n3');
  expect(stderr).toContain('backups stored while n3 was the leader are only on its disk');
});

test("a worker sends it nothing when it takes a voter's address", async () => {
  const { site } = group;
  const worker = 'root-1';
  for (const voter of ['root', 'n2']) await site.node(voter).kill();
  const { caPem, certificatePem: cert, keyPem: key } = readStolen();
  const server = createServer({ cert, key }, (_, response) => response.end('{}'));
  onTestFinished(() => void server.close().closeAllConnections());
  const outcome = new Promise((resolve) => {
    new WebSocketServer({ server, path: '/mqtt' }).on('connection', (uplink) => {
      for (const event of ['message', 'close']) uplink.on(event, () => resolve(event));
    });
  });
  server.listen(Number(site.node('root').port), '127.0.0.1');
  expect(await outcome).toBe('close');

  const own = {
    certificatePem: read(worker, 'member.pem'),
    keyPem: read(worker, 'member-key.pem'),
  };
  for (const trust of [{ ...own, caPem }, { caPem }]) {
    const request = call({ url: urlOf('root'), trust, method: 'GET', path: '/' });
    await expect(request).rejects.toThrow('is a learner');
  }
});
