/** The zstd adapter against the `zstd` program. */
import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { compress, decompress } from '../../src/adapters/zstd/zstd.ts';

const cwd = mkdtempSync(join(tmpdir(), 'tendril-zstd-'));
afterAll(() => rmSync(cwd, { recursive: true }));
const NONE = Buffer.alloc(0);

test.each([100, 5_000, 500_000])(
  'both read the patches of each other for %i bytes',
  async (bytes) => {
    const dictionary = randomBytes(2 * bytes);
    const input = Buffer.concat([Buffer.from('new'), dictionary.subarray(0, bytes)]);
    writeFileSync(join(cwd, 'old'), dictionary);
    writeFileSync(join(cwd, 'new'), input);
    const zstd = (word: string, stdin: Uint8Array = NONE) =>
      execFileSync('zstd', ['-qqc', '--patch-from=old', word], {
        cwd,
        input: stdin,
        maxBuffer: 2 * bytes,
      });
    for (const patch of [zstd('new'), await compress(input, dictionary, 12)]) {
      expect(patch.length).toBeLessThan(50 + bytes / 1_000);
      expect(input.equals(zstd('-d', patch))).toBe(true);
      expect(input.equals(await decompress(Buffer.from(patch), dictionary, input.length))).toBe(
        true,
      );
    }
  },
);

test('a bomb is refused, also if it declares a small size, and later frames still work', async () => {
  const bomb = Buffer.from(await compress(Buffer.alloc(1_000_000), NONE, 6));
  await expect(decompress(bomb, NONE, 200_000)).rejects.toThrow('declares the wrong size');
  const lying = Buffer.from(bomb);
  lying.writeUInt32LE(200_000, 5);
  await expect(decompress(lying, NONE, 200_000)).rejects.toThrow(/^(?!.*declares)/);
  await expect(decompress(bomb.subarray(0, -5), NONE, 1_000_000)).rejects.toThrow();
  expect((await decompress(bomb, NONE, 1_000_000)).length).toBe(1_000_000);
});
