import mqtt from 'mqtt';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { desired, hello } from '../../../test/conformance/uplink.ts';
import { addressesOf } from '../../../test/rig/addresses.ts';
import { Certificates } from '../../../test/rig/certificates.ts';
import { EventRecorder } from '../../../test/rig/event-recorder.ts';
import { Mosquitto } from '../../../test/rig/mosquitto.ts';
import { TcpProxy } from '../../../test/rig/tcp-proxy.ts';
import { Prng } from '../../core/base/prng.ts';
import { systemClock } from '../system-clock/clock.ts';
import type { DialOptions } from '../tls/dial.ts';
import { ExternalDownlink } from './external-downlink.ts';
import { MqttUplink } from './uplink.ts';

const components = { clock: systemClock, random: new Prng(1), warn: () => undefined };

let certificates: Certificates;
let mosquitto: Mosquitto;
let orchestrator: DialOptions;
let node: DialOptions;
/** Between the orchestrator and the broker. */
let wire: TcpProxy;
let child: EventRecorder<string>;
let parent: EventRecorder<string>;
let uplink: MqttUplink;
const parents: ExternalDownlink[] = [];

beforeEach(async () => {
  certificates = await Certificates.make();
  mosquitto = await Mosquitto.start(certificates);
  orchestrator = await certificates.orchestrator();
  node = await certificates.child('n1');
  wire = await TcpProxy.open(() => mosquitto.port);
  child = new EventRecorder();
  parent = new EventRecorder();
  uplink = new MqttUplink(components, {
    addresses: addressesOf(`mqtts://localhost:${mosquitto.port}`),
    name: 'n1',
    tls: () => node,
  });
  let session = 0;
  uplink.open({
    opened: () => {
      child.push('opened');
      session += 1;
      uplink.send(hello(`s${session}`));
    },
    received: (message) => child.push(message.type),
    closed: (reason) => child.push(reason),
  });
});

afterEach(async () => {
  await uplink.close();
  for (const each of parents.splice(0)) await each.close();
  await wire.close();
  await mosquitto.stop();
});

async function otherNode() {
  const { caPem, certificatePem, keyPem } = await certificates.childIdentity('n2');
  return { ca: caPem, cert: certificatePem, key: keyPem };
}

async function startParent(): Promise<ExternalDownlink> {
  const downlink = new ExternalDownlink(components, {
    url: `mqtts://localhost:${wire.port}`,
    name: 'root',
    tls: () => orchestrator,
  });
  parents.push(downlink);
  await downlink.open({
    received: (name, message) => parent.push(`${name} ${message.type} ${message.session}`),
    closed: (name) => parent.push(`${name} closed`),
  });
  return downlink;
}

it('does not take a broker without an orchestrator for a link, and sends a hello once there is one', async () => {
  const downlink = await startParent();
  await parent.until(1);
  expect(child.all.filter((event) => event === 'opened')).toHaveLength(1);
  await downlink.close();
  await child.until(1, (event) => event === 'no orchestrator is connected to the broker');
  await startParent();
  expect((await parent.until(2)).at(-1)).toBe('n1 hello s2');
});

it('uplink/reopen-on-loss: begins new sessions with all children when the orchestrator loses the broker, even briefly', async () => {
  const downlink = await startParent();
  await parent.until(1);
  wire.cut();
  expect((await parent.until(3)).slice(0, 3)).toEqual(['n1 hello s1', 'n1 closed', 'n1 hello s2']);
  downlink.send('n1', desired('s2', 0));
  await child.until(1, (event) => event === 'desired');
});

it('uplink/reopen-on-loss: reconnects everyone after the broker was killed and restarted', async () => {
  await startParent();
  await parent.until(1);
  await mosquitto.kill();
  await parent.until(1, (event) => event === 'n1 closed');
  await mosquitto.run();
  await parent.until(2, (event) => event.startsWith('n1 hello'));
});

it('starts without its broker', async () => {
  await mosquitto.kill();
  await startParent();
  await mosquitto.run();
  await parent.until(1, (event) => event.startsWith('n1 hello'));
});

it('lets any MQTT client with the certificate of a node watch that node, and no other', async () => {
  const downlink = await startParent();
  await parent.until(1);
  const { ca, cert, key } = node;
  const tls = { ca: String(ca), cert: String(cert), key: String(key) };
  const watcher = mqtt.connect(`mqtts://localhost:${mosquitto.port}`, {
    ...tls,
    clientId: 'watcher-1',
    protocolVersion: 4,
  });
  const seen = new EventRecorder<string>();
  watcher.on('message', (topic) => seen.push(topic));
  await watcher.subscribeAsync(['tendril/v1/n1/#', 'tendril/v1/n2/#', 'tendril/v1/+/hello'], {
    qos: 1,
  });
  const other = mqtt.connect(`mqtts://localhost:${mosquitto.port}`, {
    ...(await otherNode()),
    clientId: 'n2',
    protocolVersion: 4,
  });
  await other.publishAsync('tendril/v1/n2/hello', JSON.stringify(hello('x')), { qos: 1 });
  await parent.until(1, (event) => event.startsWith('n2 hello'));
  downlink.send('n1', desired('s1', 0));
  expect(await seen.until(1)).toEqual(['tendril/v1/n1/desired']);
  await watcher.endAsync();
  await other.endAsync();
});

it('broker/deliver-one-burst: a large burst to one child does not end the sessions of all', async () => {
  const downlink = await startParent();
  await parent.until(1);
  const many = Array.from({ length: 30_000 }, (_, at) => `instance-with-a-long-name-${at}`);
  for (let sent = 0; sent < 16; sent += 1) downlink.send('n1', desired('s1', sent, many));
  await child.until(16, (event) => event === 'desired');
  expect(parent.all).toEqual(['n1 hello s1']);
});
