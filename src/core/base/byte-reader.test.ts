import { expect, it } from 'vitest';
import { ByteReader } from './byte-reader.ts';

it('reads a safe integer or fails, however long the encoding is', () => {
  for (let length = 0; length < 200; length++) {
    const reader = new ByteReader(Uint8Array.of(...Array(length).fill(0x80), 1));
    expect([reader.integer(), reader.isBad]).toEqual(
      length < 8 ? [0x80 ** length, false] : [0, true],
    );
  }
});
