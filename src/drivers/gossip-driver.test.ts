/** Members of a cluster on loopback, with real datagrams. */
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { afterEach, expect, it } from 'vitest';
import { EventRecorder } from '../../test/rig/event-recorder.ts';
import { freePort } from '../../test/rig/free-port.ts';
import { until } from '../../test/rig/until.ts';
import { systemClock } from '../adapters/system-clock/clock.ts';
import { UdpLink } from '../adapters/udp/udp-link.ts';
import { Prng } from '../core/base/prng.ts';
import { type GossipMember, MemberList } from '../core/swim/member-list.ts';
import type { GossipKey } from '../ports/datagram.ts';
import { GossipDriver } from './gossip-driver.ts';

const HOST = '127.0.0.1';
const NAMES = ['a', 'b', 'c'];
const key = (number: number): GossipKey => ({ number, secret: new Uint8Array(32).fill(number) });

interface Running {
  readonly driver: GossipDriver;
  readonly verdicts: EventRecorder<string>;
  readonly problems: EventRecorder<string>;
}

const running = new Set<GossipDriver>();
const sockets: Socket[] = [];
afterEach(async () => {
  await Promise.all([...running].map((driver) => driver.stop()));
  running.clear();
  for (const socket of sockets.splice(0)) socket.close();
});

async function listOf(names: readonly string[]): Promise<MemberList> {
  const members: GossipMember[] = [];
  for (const name of names) members.push({ name, address: `${HOST}:${await freePort()}` });
  return new MemberList(members);
}

function portOf(members: MemberList, name: string): number {
  return Number(members.addressOf(name)?.split(':')[1]);
}

async function start(name: string, members: MemberList, present = key(1)): Promise<Running> {
  const verdicts = new EventRecorder<string>();
  const problems = new EventRecorder<string>();
  const link = new UdpLink(
    { onProblem: (problem) => problems.push(problem) },
    { name, host: HOST, port: portOf(members, name) },
  );
  const driver = new GossipDriver(
    {
      clock: systemClock,
      random: new Prng(portOf(members, name)),
      link,
      onVerdict: (verdict) =>
        verdicts.push('member' in verdict ? `${verdict.type} ${verdict.member}` : verdict.type),
    },
    { name, members, key: present },
  );
  await driver.start();
  running.add(driver);
  return { driver, verdicts, problems };
}

async function stop({ driver }: Running): Promise<void> {
  running.delete(driver);
  await driver.stop();
}

const hears = ({ verdicts }: Running, verdict: string, times = 1) =>
  verdicts.until(times, (one) => one === verdict);

async function startAll(members: MemberList): Promise<readonly [Running, Running, Running]> {
  const [a, b, c] = [
    await start('a', members),
    await start('b', members),
    await start('c', members),
  ];
  await Promise.all([a, b, c].map((one) => hears(one, 'allKnown')));
  return [a, b, c];
}

it('members learn that all are alive, that one leaves, and that it is back', async () => {
  const members = await listOf(NAMES);
  const [a, b, c] = await startAll(members);
  await stop(c);
  await Promise.all([a, b].map((one) => hears(one, 'memberLeft c')));
  await start('c', members);
  await Promise.all([a, b].map((one) => hears(one, 'memberAlive c', 2)));
});

it('a member that ends without a word is dead', async () => {
  const members = await listOf(NAMES);
  const [a, b, c] = await startAll(members);
  // With another list, it hears no one, and no one hears it.
  c.driver.updateMembers(new MemberList([{ name: 'c', address: null }]));
  await Promise.all([a, b].map((one) => hears(one, 'memberDead c')));
});

it('members that get a new key one after the other stay alive', async () => {
  const members = await listOf(NAMES);
  const all = await startAll(members);
  for (const { driver } of all) driver.changeKey(key(2));
  for (const { driver } of all) driver.changeKey(key(1)); // late, and no longer of interest
  const [a, , c] = all;
  await stop(c);
  const again = await start('c', members, key(2));
  await Promise.all([hears(again, 'allKnown'), hears(a, 'memberAlive c', 2)]);
});

it('a non-member gets no response, even to a datagram that a member has sent', async () => {
  const members = await listOf(['a', 'b']);
  const eavesdropper = createSocket('udp4');
  eavesdropper.bind(portOf(members, 'b'), HOST);
  await once(eavesdropper, 'listening');
  const a = await start('a', members);
  const [ping] = (await once(eavesdropper, 'message')) as [Buffer];
  await stop(a);
  await new Promise<void>((resolve) => eavesdropper.close(resolve));
  const heard: Buffer[] = [];
  const outsider = createSocket('udp4', (datagram) => heard.push(datagram));
  sockets.push(outsider);
  const b = await start('b', members);
  const problems = ['not a gossip datagram', 'is a replay'];
  await until(
    'b refuses what the outsider repeats',
    () => {
      for (const datagram of [ping, Buffer.from('hello')])
        outsider.send(datagram, portOf(members, 'b'), HOST);
      return problems.every((problem) => b.problems.all.some((one) => one.includes(problem)));
    },
    10_000,
  );
  // It has counted as a ping of `a`, so the answer went to the address of `a`.
  await hears(b, 'memberAlive a');
  expect(heard).toEqual([]);
});
