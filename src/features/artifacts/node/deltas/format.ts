/**
 * The format of a delta (ADR 0034). A blob is divided into segments, and the response has one
 * record for each. A record starts with its type:
 *
 *   wait    nothing follows. The parent is still fetching or encoding the segment
 *   plain   a length, and that many bytes of the blob
 *   patch   the checksum and the length of a patch, an offset, and the patch from that offset on
 *
 * A patch is the length of its recipe, the recipe as deflated JSON, and a zstd frame with the bytes
 * that the recipe does not copy. Lengths and offsets are big-endian, with 32 bits.
 */
import { subtle } from 'node:crypto';
import * as z from 'zod/mini';
import { boundedString, maxItems } from '../../../../core/base/length-checks.ts';
import { TAR_BLOCK } from './tar-times.ts';

export const RECORDS = { wait: 0, plain: 1, patch: 2 } as const;
export const SEGMENT_BYTES = 2 * 1024 * 1024;
export const DICTIONARY_BYTES = 4 * SEGMENT_BYTES;
export const CHECKSUM_BYTES = 16;
/** A recipe names a base by this many digits of its hash. */
export const BASE_DIGITS = 16;

const sizeSchema = z.int().check(z.minimum(1), z.maximum(DICTIONARY_BYTES));
const rangeSchema = z.object({
  hash: boundedString(BASE_DIGITS),
  at: z.int().check(z.minimum(0)),
  bytes: sizeSchema,
});
const oneForEachBlock = maxItems(SEGMENT_BYTES / TAR_BLOCK);

/** Ranges and the frame hold their bytes without the times of tar headers. */
export const recipeSchema = z.object({
  /** The checksum of the rebuilt segment. */
  checksum: z.string(),
  /** Each step copies a range of a base, or takes the next bytes of the frame. */
  steps: z.array(z.union([sizeSchema, rangeSchema])).check(oneForEachBlock),
  dictionary: z.array(rangeSchema).check(oneForEachBlock),
  times: z.string(),
});
export type PatchRecipe = z.output<typeof recipeSchema>;

/** The segment that contains `position`. */
export function segmentAt(position: number, blobBytes: number): { at: number; bytes: number } {
  const at = position - (position % SEGMENT_BYTES);
  return { at, bytes: Math.min(SEGMENT_BYTES, blobBytes - at) };
}

export async function checksumOf(data: Uint8Array): Promise<string> {
  return Buffer.from(await subtle.digest('SHA-256', data as Uint8Array<ArrayBuffer>)).toString(
    'hex',
    0,
    CHECKSUM_BYTES,
  );
}

export function encodeLength(length: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(length);
  return bytes;
}

/** The leading zeros keep zstd from mistaking a file for a trained dictionary. */
export function joinDictionary(parts: readonly Buffer[]): Buffer {
  return Buffer.concat(parts.length === 0 ? [] : [Buffer.alloc(8), ...parts]);
}
