/**
 * Rebuilds a segment from a patch, which may be hostile.
 *
 *  - deltas/bounded-patches: A patch reads only the bases that the child named, and its sizes are
 *    checked before anything is allocated.
 */
import { inflateRawSync } from 'node:zlib';
import { decompress } from '../../../../adapters/zstd/zstd.ts';
import type { BlobStore } from '../../ports/blob-store.ts';
import {
  checksumOf,
  DICTIONARY_BYTES,
  joinDictionary,
  recipeSchema,
  SEGMENT_BYTES,
} from './format.ts';
import { type BlobRange, RangeReader } from './ranges.ts';
import { extractTimes, restoreTimes } from './tar-times.ts';

/** Rejects if the patch or a base is damaged. */
export async function applyPatch(
  store: Pick<BlobStore, 'read'>,
  bases: readonly string[],
  patch: Buffer,
  segmentBytes: number,
): Promise<Buffer> {
  const frameAt = 4 + patch.readUInt32BE();
  const json = inflateRawSync(patch.subarray(4, frameAt), { maxOutputLength: SEGMENT_BYTES });
  const { checksum, dictionary, steps, times } = recipeSchema.parse(JSON.parse(json.toString()));
  if (sumOf(steps) !== segmentBytes || sumOf(dictionary) > DICTIONARY_BYTES)
    throw new Error('the patch has the wrong size');
  const reader = new RangeReader(store);
  const read = async (range: BlobRange) => {
    const hash = bases.find((base) => base.startsWith(range.hash));
    if (hash === undefined) throw new Error('the patch needs an unknown base');
    const data = await reader.read({ ...range, hash });
    extractTimes(data);
    return data;
  };
  const known: Buffer[] = [];
  for (const range of dictionary) known.push(await read(range));
  const changedBytes = sumOf(steps.filter((step) => typeof step === 'number'));
  let changed: Uint8Array = Buffer.alloc(0);
  if (changedBytes > 0)
    changed = await decompress(patch.subarray(frameAt), joinDictionary(known), changedBytes);
  const parts: Uint8Array[] = [];
  for (const step of steps)
    if (typeof step === 'number') {
      parts.push(changed.subarray(0, step));
      changed = changed.subarray(step);
    } else parts.push(await read(step));
  const segment = Buffer.concat(parts, segmentBytes);
  restoreTimes(segment, times);
  if ((await checksumOf(segment)) !== checksum) throw new Error('the patch gives the wrong bytes');
  return segment;
}

function sumOf(steps: readonly (number | BlobRange)[]): number {
  return steps.reduce<number>((sum, one) => sum + (typeof one === 'number' ? one : one.bytes), 0);
}
