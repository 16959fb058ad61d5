import { systemClock } from '../../src/adapters/system-clock/clock.ts';
import { UdpLink } from '../../src/adapters/udp/udp-link.ts';
import { must } from '../../src/core/base/assert.ts';
import { Prng } from '../../src/core/base/prng.ts';
import { DatagramNetwork } from '../../src/sim/memory/datagram.ts';
import { freePort } from '../rig/free-port.ts';
import { type DatagramWorld, describeDatagramLink } from './datagram.ts';

const NAMES = ['a', 'b', 'c', 'd'];

function memoryWorld(): Promise<DatagramWorld> {
  const network = new DatagramNetwork(
    { clock: systemClock, random: new Prng(1) },
    { latencyMs: 1, jitterMs: 2, lossRate: 0.1 },
  );
  return Promise.resolve({ link: (name) => network.link(name), addressOf: (name) => name });
}

function udpWorld(host: string): () => Promise<DatagramWorld> {
  return async () => {
    const ports = new Map<string, number>();
    for (const name of NAMES) ports.set(name, await freePort());
    const portOf = (name: string) => must(ports.get(name), name);
    return {
      link: (name) =>
        new UdpLink({ onProblem: () => undefined }, { name, host, port: portOf(name) }),
      addressOf: (name) => `127.0.0.1:${portOf(name)}`,
    };
  };
}

describeDatagramLink('memory', memoryWorld);
describeDatagramLink('UDP', udpWorld('127.0.0.1'));
describeDatagramLink('UDP on all addresses', udpWorld('::'));
