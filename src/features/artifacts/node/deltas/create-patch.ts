/** Encodes a segment: copies unchanged files, and compresses the rest against old versions. */

import { setImmediate } from 'node:timers/promises';
import { deflateRawSync } from 'node:zlib';
import { compress } from '../../../../adapters/zstd/zstd.ts';
import type { BlobStore } from '../../ports/blob-store.ts';
import type { FileMatch } from './file-matcher.ts';
import {
  BASE_DIGITS,
  checksumOf,
  DICTIONARY_BYTES,
  encodeLength,
  joinDictionary,
  type PatchRecipe,
  SEGMENT_BYTES,
} from './format.ts';
import { type BlobRange, RangeReader } from './ranges.ts';
import { extractTimes, TAR_BLOCK } from './tar-times.ts';

/** Level 6 beats gzip. Level 12 is the first whose hash table covers the largest dictionary. */
const LEVELS = { alone: 6, withDictionary: 12 };
/** How far from its expected position the old version of a part of a large file is looked for. */
const MARGIN_BYTES = SEGMENT_BYTES / 2;
const SAMPLES = 32;
const SAMPLE_BYTES = 512;
const PROBE_BYTES = 16;
/** Below this size, using a useless dictionary costs less than testing it. */
const PROBED_BYTES = 64 * 1024;

interface OldPart {
  readonly range: BlobRange;
  readonly data: Buffer;
}

/** Estimates from samples whether compression would save at least 2 %. */
export function isCompressible(data: Buffer): boolean {
  const sample = Buffer.concat(samplesOf(data, SAMPLE_BYTES));
  return deflateRawSync(sample, { level: 1 }).length < 0.98 * sample.length;
}

/**
 * Returns an empty patch if the segment is best sent as it is. Overwrites `segment`, which starts
 * at `start` in its blob.
 */
export async function createPatch(
  store: Pick<BlobStore, 'read'>,
  matches: readonly FileMatch[],
  segment: Buffer,
  start: number,
): Promise<Buffer> {
  const checksum = await checksumOf(segment);
  const recipe: PatchRecipe = { checksum, steps: [], dictionary: [], times: extractTimes(segment) };
  const reader = new RangeReader(store);
  const [changed, known]: [Buffer[], Buffer[]] = [[], []];
  let [done, knownBytes] = [0, 0];
  const includeUpTo = (end: number) => {
    if (end === done) return;
    changed.push(segment.subarray(done, end));
    recipe.steps.push(end - done);
  };
  for (const match of matches) {
    const from = Math.max(0, match.at - start);
    const to = Math.min(segment.length, match.at + match.bytes - start);
    if (from >= to) continue;
    const part = segment.subarray(from, to);
    const old = await findOldPart(reader, match, part, start + from - match.at);
    if (old?.data.equals(part)) {
      includeUpTo(from);
      appendRange(recipe.steps, old.range);
      done = to;
    } else if (old && knownBytes + old.data.length <= DICTIONARY_BYTES) {
      appendRange(recipe.dictionary, old.range);
      known.push(old.data);
      knownBytes += old.data.length;
    }
  }
  includeUpTo(segment.length);
  if (done === 0 && knownBytes === 0 && !isCompressible(segment)) return Buffer.alloc(0);
  const packed = deflateRawSync(JSON.stringify(recipe));
  const parts: Uint8Array[] = [encodeLength(packed.length), packed];
  const level = knownBytes > 0 ? LEVELS.withDictionary : LEVELS.alone;
  if (changed.length > 0)
    parts.push(await compress(Buffer.concat(changed), joinDictionary(known), level));
  const patch = Buffer.concat(parts);
  return patch.length < segment.length ? patch : Buffer.alloc(0);
}

/** Returns the range of the old file that is most like `part`, which is at `offset` in the new. */
async function findOldPart(
  reader: RangeReader,
  { bytes, old }: FileMatch,
  part: Buffer,
  offset: number,
): Promise<OldPart | null> {
  const read = async (from: number, end: number): Promise<OldPart> => {
    const length = Math.max(0, Math.min(old.bytes, end) - from);
    const range = { hash: old.hash, at: old.at + from, bytes: length };
    const data = await reader.read(range);
    extractTimes(data);
    return { range, data };
  };
  const inPlace = await read(offset, offset + part.length);
  if (inPlace.data.equals(part)) return inPlace;
  // The file may have grown evenly, after this part, or before it.
  const growth = bytes - old.bytes;
  const shifts = [
    (growth * offset) / bytes,
    ...(Math.abs(growth) > MARGIN_BYTES ? [0, growth] : []),
  ];
  const margin = Math.min(MARGIN_BYTES, bytes);
  const candidates: OldPart[] = [];
  for (const shift of shifts) {
    const from = Math.max(0, Math.floor((offset - shift - margin) / TAR_BLOCK) * TAR_BLOCK);
    const end = Math.ceil((offset - shift + part.length + margin) / TAR_BLOCK) * TAR_BLOCK;
    const near = await read(from, end);
    if (near.data.length === 0) continue;
    if (part.length < PROBED_BYTES) return near;
    // Copying a part that has only moved is much faster than compressing it.
    const found = near.data.indexOf(part.subarray(0, 2 * PROBE_BYTES));
    const moved = found >= 0 ? await read(from + found, from + found + part.length) : null;
    if (moved?.data.equals(part)) return moved;
    candidates.push(near);
  }
  return chooseMostSimilar(candidates, part);
}

/** Returns null if no candidate contains any of the samples. */
async function chooseMostSimilar(
  candidates: readonly OldPart[],
  part: Buffer,
): Promise<OldPart | null> {
  let [best, bestHits]: [OldPart | null, number] = [null, 0];
  for (const candidate of candidates) {
    let hits = 0;
    for (const probe of samplesOf(part, PROBE_BYTES)) {
      if (candidate.data.includes(probe)) hits += 1;
      if (hits > 0 && candidates.length === 1) return candidate;
      await setImmediate();
    }
    if (hits > bestHits) [best, bestHits] = [candidate, hits];
  }
  return best;
}

function samplesOf(data: Buffer, bytes: number): Buffer[] {
  const stride = Math.max(bytes, Math.ceil(data.length / SAMPLES));
  const samples: Buffer[] = [];
  for (let at = 0; at < data.length; at += stride) samples.push(data.subarray(at, at + bytes));
  return samples;
}

function appendRange(list: PatchRecipe['steps'], { at, bytes, hash }: BlobRange): void {
  const last = list.at(-1);
  if (typeof last === 'object' && hash.startsWith(last.hash) && last.at + last.bytes === at)
    last.bytes += bytes;
  else list.push({ hash: hash.slice(0, BASE_DIGITS), at, bytes });
}
