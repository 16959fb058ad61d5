/**
 * What a compromised worker can do with its certificate, and a user with a viewer's token.
 */
import { once } from 'node:events';
import { Agent, get } from 'node:https';
import { setTimeout as delay } from 'node:timers/promises';
import mqttPacket, { type Packet } from 'mqtt-packet';
import { WebSocket } from 'ws';
import { dialOptions } from '../../src/adapters/tls/dial.ts';
import { flipped, integerBetween, Prng } from '../../src/core/base/prng.ts';
import { hello, report } from '../conformance/uplink.ts';
import type { AttackRun } from './attacker.ts';
import type { AttackAttempt } from './unauthenticated-attacks.ts';

const attacks = {
  "others' topics": othersTopics,
  'mutated packets': mutatedPackets,
  'nested messages': nestedMessages,
  'false reports': falseReports,
  'held streams': heldStreams,
};
export type MemberAttack = keyof typeof attacks;

export function memberAttempt(run: AttackRun): AttackAttempt {
  return attacks[run.attack as MemberAttack](run);
}

const RESPONSE_MS = 500;
const NAME = 'mallory';

/** A connection to the broker that has sent `packets`, and counts what comes back. */
async function send(
  run: AttackRun,
  packets: readonly Uint8Array[],
  stayMs = RESPONSE_MS,
): Promise<WebSocket> {
  if (!run.identity) throw new Error('a member has a certificate');
  const socket = new WebSocket(`wss://127.0.0.1:${run.port}/mqtt`, ['mqtt'], {
    agent: new Agent(dialOptions(run.identity)),
  });
  const closed = once(socket, 'close').catch(() => undefined);
  socket.on('error', () => run.count('cut off'));
  const parser = mqttPacket.parser();
  parser.on('packet', (packet: Packet) => {
    run.count(packet.cmd);
    // A granted subscription says 0 or 1, a refused one 128.
    if (packet.cmd === 'suback')
      for (const code of packet.granted) run.count(Number(code) < 128 ? 'granted' : 'refused');
  });
  socket.on('message', (data: Buffer) => parser.parse(data));
  await Promise.race([once(socket, 'open').catch(() => undefined), closed]);
  for (const packet of packets) {
    if (socket.readyState !== WebSocket.OPEN) break;
    socket.send(packet);
  }
  await Promise.race([closed, delay(stayMs)]);
  return socket;
}

const connectAs = (clientId: string, will?: string) =>
  mqttPacket.generate({
    cmd: 'connect',
    protocolId: 'MQTT',
    protocolVersion: 4,
    clean: true,
    keepalive: 30,
    clientId,
    ...(will === undefined
      ? {}
      : { will: { topic: will, payload: Buffer.from('{}'), qos: 1 as const, retain: true } }),
  });
const publish = (topic: string, payload: string, messageId = 1) =>
  mqttPacket.generate({
    cmd: 'publish',
    topic,
    payload,
    qos: 1,
    messageId,
    dup: false,
    retain: false,
  });
const subscribe = (topics: readonly string[]) =>
  mqttPacket.generate({
    cmd: 'subscribe',
    messageId: 1,
    subscriptions: topics.map((topic) => ({ topic, qos: 1 as const })),
  });

/** Listens to another node, speaks for it, and leaves a last will in its name. */
function othersTopics(run: AttackRun): AttackAttempt {
  const leaves = ['hello', 'report', 'gone', 'desired', 'stream', 'close'];
  const topics = leaves.map((leaf) => `tendril/v1/${run.victim}/${leaf}`);
  const wide = [
    '#',
    '+/#',
    'tendril/#',
    'tendril/v1/+/desired',
    '$SYS/#',
    `tendril/v1/${run.victim}/#`,
  ];
  const said = JSON.stringify(hello('false'));
  let attempts = 0;
  return async () => {
    const at = attempts++;
    const clientId = [NAME, run.victim ?? '', `${run.victim}/1`, ''][at % 4] ?? '';
    const topic = topics[at % topics.length] ?? '';
    const packets = [
      connectAs(clientId, topic),
      subscribe([...topics, ...wide]),
      publish(topic, said),
    ];
    const socket = await send(run, packets);
    run.count('attempts');
    socket.terminate();
  };
}

function mutatedPackets(run: AttackRun): AttackAttempt {
  const random = new Prng(3);
  const mutated = (bytes: Uint8Array) => {
    let other = bytes;
    for (let changes = integerBetween(random, 1, 4); changes > 0; changes--)
      other = flipped(other, random);
    return other;
  };
  const topic = `tendril/v1/${NAME}/report`;
  const honest = [
    subscribe([`tendril/v1/${NAME}/desired`]),
    publish(topic, JSON.stringify(report('s', 1))),
  ];
  return async (index) => {
    const isFirst = integerBetween(random, 0, 3) === 0;
    const first = connectAs(`${index}`);
    const rest = Array.from({ length: 8 }, (_, at) =>
      mutated(honest[at % honest.length] as Uint8Array),
    );
    const socket = await send(run, isFirst ? [mutated(first)] : [first, ...rest], 50);
    run.count('attempts');
    socket.terminate();
  };
}

/** As large as a message may be, of what takes most memory to read. */
function nestedMessages(run: AttackRun): AttackAttempt {
  const bytes = 4 * 2 ** 20 - 100;
  const payloads = [
    `{"type":"hello","instances":${'['.repeat(bytes / 2)}${']'.repeat(bytes / 2)}}`,
    `{"type":"hello","instances":[${'[],'.repeat(bytes / 3)}[]]}`,
    `{"type":"report","gone":[${'1,'.repeat(bytes / 2)}1]}`,
  ];
  let attempts = 0;
  return async () => {
    const payload = payloads[attempts++ % payloads.length] ?? '';
    const leaf = payload.includes('hello') ? 'hello' : 'report';
    const socket = await send(run, [
      connectAs(NAME),
      publish(`tendril/v1/${NAME}/${leaf}`, payload),
    ]);
    run.count('attempts');
    socket.terminate();
  };
}

/** Valid by the schema, but false: reports of instances that this node was never assigned. */
function falseReports(run: AttackRun): AttackAttempt {
  return async (index) => {
    const session = `s${index}-${Date.now()}`;
    const socket = await send(run, [
      connectAs(NAME),
      publish(`tendril/v1/${NAME}/hello`, JSON.stringify(hello(session))),
    ]);
    for (let sequence = 1; !run.isOver() && socket.readyState === WebSocket.OPEN; sequence++) {
      const said = report(session, sequence, 'x'.repeat(1000));
      const [one] = said.changed;
      const changed = Array.from({ length: 20 }, (_, at) => ({
        ...one,
        id: `web-${at}`,
        state: sequence % 2 ? 'FAILED' : 'RUNNING',
        restarts: sequence,
      }));
      await new Promise((resolve) => {
        const packet = publish(
          `tendril/v1/${NAME}/report`,
          JSON.stringify({ ...said, changed }),
          1 + (sequence % 60_000),
        );
        socket.send(packet, resolve);
      });
      run.count('reports');
    }
    socket.terminate();
  };
}

/** Watches that a viewer opens and never reads. */
function heldStreams(run: AttackRun): AttackAttempt {
  const headers = { authorization: `Bearer ${run.token}` };
  return async () => {
    const options = {
      host: '127.0.0.1',
      port: run.port,
      path: '/v1/watch',
      headers,
      rejectUnauthorized: false,
      agent: false,
    };
    const sent = get(options, (response) => {
      run.count(`answered ${response.statusCode}`);
      if (response.statusCode !== 200) sent.destroy();
    });
    sent.on('error', () => run.count('cut off'));
    let isOpen = true;
    const closed = once(sent, 'close')
      .catch(() => undefined)
      .then(() => {
        isOpen = false;
      });
    while (!run.isOver() && isOpen) await Promise.race([closed, delay(RESPONSE_MS)]);
    sent.destroy();
  };
}
