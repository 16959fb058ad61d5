import * as fc from 'fast-check';
import mqttPacket from 'mqtt-packet';
import { expect, it } from 'vitest';
import { PacketSplitter } from './packet-splitter.ts';

const packets = fc.array(
  fc.oneof(
    fc.integer({ min: 0, max: 300 }).map((size) =>
      mqttPacket.generate({
        cmd: 'publish',
        topic: 't',
        payload: Buffer.alloc(size),
        qos: 0,
        dup: false,
        retain: false,
      }),
    ),
    fc.constant(mqttPacket.generate({ cmd: 'pingreq' })),
  ),
);

it('returns whole packets from chunks of any size', async () => {
  await fc.assert(
    fc.property(packets, fc.array(fc.nat(50)), (sent, cuts) => {
      const [splitter, bytes] = [new PacketSplitter(400), Buffer.concat(sent)];
      const received: Buffer[] = [];
      let at = 0;
      for (const size of [...cuts, bytes.length]) {
        const chunk = bytes.subarray(at, at + size);
        for (let read = splitter.read(chunk); read; read = splitter.read(read.rest))
          received.push(read.packet);
        at += size;
      }
      expect(received).toEqual(sent);
    }),
  );
});

it.each([
  ['a PUBLISH above the limit', 400, '30b003'],
  ['a large SUBSCRIBE', 2 ** 40, '82808001'],
  ['a length of five bytes', 2 ** 40, '3080808080'],
])('refuses %s before it is buffered', (_, maxBytes, header) => {
  expect(() => new PacketSplitter(maxBytes).read(Buffer.from(header, 'hex'))).toThrow('more than');
});
