/** Layers from the `zstd` program. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { decompress } from '../../src/features/images/formats/layer.ts';

const PARTS = [
  Buffer.from('short'),
  randomBytes(300_000),
  Buffer.alloc(0),
  Buffer.alloc(512 * 1024),
  Buffer.from(randomBytes(2_000).toString('hex')),
];
const SKIPPABLE = Buffer.from('5e2a4d18' + '04000000' + '28b52ffd', 'hex');

const frameOf = (input: Buffer, ...flags: string[]) =>
  execFileSync('zstd', ['-c', ...flags], { input });

function read(layer: Buffer, chunkBytes = layer.length): Promise<Buffer> {
  const chunks = Array.from({ length: Math.ceil(layer.length / chunkBytes) }, (_, at) =>
    layer.subarray(at * chunkBytes, (at + 1) * chunkBytes),
  );
  return buffer(decompress(chunks, 'the layer'));
}

test('all frames are read, and skippable ones are ignored wherever they are', async () => {
  const streamed = PARTS.map((part) => frameOf(part));
  const sized = PARTS.map((part) => frameOf(part, '--no-check', `--stream-size=${part.length}`));
  const chunked = [SKIPPABLE, ...sized.flatMap((frame) => [frame, SKIPPABLE])];
  for (const layer of [Buffer.concat(streamed), Buffer.concat(chunked)])
    for (const chunkBytes of [layer.length, 61])
      expect((await read(layer, chunkBytes)).equals(Buffer.concat(PARTS))).toBe(true);
});

test('a truncated or altered layer is refused', async () => {
  const frame = frameOf(randomBytes(1_000));
  for (const rest of [frame.subarray(0, -1), Buffer.from(frame).fill(0, 50, 60), Buffer.alloc(9)])
    await expect(read(Buffer.concat([frame, rest]))).rejects.toMatchObject({
      code: 'image_invalid',
    });
});
