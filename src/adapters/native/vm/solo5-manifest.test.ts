import { expect, test } from 'vitest';
import { isSolo5WithoutNetwork } from './solo5-manifest.ts';

const [BLOCK, NETWORK, RESERVED] = [1, 2, 2 ** 30];
const [SECOND_SEGMENT, NOTE] = [64 + 56, 0xa000];

/** The layout is that of `readelf -lnW` for test_hello.virtio and test_net.virtio of Solo5 0.12. */
function imageWith(...devices: readonly number[]): Buffer {
  const image = Buffer.alloc(NOTE + 32 + 104 * (1 + devices.length));
  image.write('\x7fELF\x02', 'latin1');
  image.writeUInt32LE(64, 0x20);
  image.writeUInt16LE(2, 0x38);
  for (const segment of [64, SECOND_SEGMENT]) image.writeUInt32LE(4, segment);
  image.writeUInt32LE(NOTE, SECOND_SEGMENT + 8);
  image.write('MFT1Solo5', NOTE + 8);
  image.writeUInt32LE(1, NOTE + 24);
  image.writeUInt32LE(1 + devices.length, NOTE + 28);
  for (const [at, type] of [RESERVED, ...devices].entries())
    image.writeUInt32LE(type, NOTE + 100 + 104 * at);
  return image;
}

function check(image: Buffer): Promise<boolean> {
  const read = (position: number, bytes: number) =>
    Buffer.concat([image.subarray(position)], bytes);
  return isSolo5WithoutNetwork(read(0, 8192), async (position, bytes) => read(position, bytes));
}

test('the manifest says whether a unikernel has a network device', async () => {
  expect(await check(imageWith())).toBe(true);
  expect(await check(imageWith(BLOCK))).toBe(true);
  expect(await check(imageWith(BLOCK, NETWORK))).toBe(false);
});

test.each([0, 0x20, 0x24, SECOND_SEGMENT + 12, NOTE + 8, NOTE + 24, NOTE + 28])(
  'vm/untrusted-images: a file that is damaged at byte %i keeps its network card',
  async (at) => expect(await check(imageWith().fill(0xff, at, at + 4))).toBe(false),
);
