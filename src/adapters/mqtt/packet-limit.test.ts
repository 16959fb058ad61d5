import fc from 'fast-check';
import mqttPacket from 'mqtt-packet';
import { expect, it } from 'vitest';
import { PacketLimit } from './packet-limit.ts';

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

it('accepts packets within the limit, in chunks of any size, and detects a larger one', () => {
  fc.assert(
    fc.property(packets, fc.array(fc.nat(50)), fc.boolean(), (sent, cuts, tooLong) => {
      const long = Buffer.from([0x30, 0xb0, 0x03]);
      const bytes = Buffer.concat(tooLong ? [...sent, long] : sent);
      const limit = new PacketLimit(400);
      let length: number | null = 0;
      for (let at = 0, cut = 0; length !== null && at < bytes.length; at += length ?? 0, cut += 1)
        length = limit.scan(bytes.subarray(at, at + (cuts[cut] ?? bytes.length)));
      expect([length === null, limit.count]).toEqual([tooLong, sent.length]);
    }),
  );
});

it('refuses a length of more than four bytes', () => {
  expect(new PacketLimit(2 ** 40).scan(Buffer.from([0x30, 0x80, 0x80, 0x80, 0x80]))).toBeNull();
  expect(new PacketLimit(2 ** 40).scan(Buffer.from([0x30, 0x80, 0x80, 0x80, 0x01]))).toBe(5);
});
