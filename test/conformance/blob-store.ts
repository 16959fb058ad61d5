/**
 * Tests of blob-store/verified-and-durable, blob-store/drafts-survive-restart and
 * blob-store/isolated-drafts of src/features/artifacts/ports/blob-store.ts for every adapter.
 */
import { createHash } from 'node:crypto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { BlobStore } from '../../src/features/artifacts/ports/blob-store.ts';

export interface BlobPlace {
  /** The store after a start of its process. */
  store(): BlobStore;
  remove(): Promise<void>;
}

const BYTES = Buffer.from('one two three');
const HASH = createHash('sha256').update(BYTES).digest('hex');

async function write(store: BlobStore, hash: string, ...pieces: readonly Buffer[]): Promise<void> {
  const draft = await store.draft(hash, 'own');
  try {
    for (const piece of pieces) await draft.write(piece);
    await draft.complete();
  } finally {
    await draft.close();
  }
}

async function read(store: BlobStore, hash: string, from = 0, draft?: string): Promise<string> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of store.read(hash, from, draft)) chunks.push(chunk);
  return Buffer.concat(chunks).toString();
}

export function describeBlobStore(name: string, createPlace: () => Promise<BlobPlace>): void {
  describe(`blob store: ${name}`, () => {
    let place: BlobPlace;
    beforeEach(async () => {
      place = await createPlace();
    });
    afterEach(() => place.remove());

    it('blob-store/verified-and-durable: has a complete blob, also after a restart, and reads it from any position', async () => {
      const store = place.store();
      expect(await store.has(HASH)).toBe(false);
      await write(store, HASH, BYTES.subarray(0, 4), BYTES.subarray(4));
      for (const reader of [store, place.store()]) {
        expect(await reader.has(HASH)).toBe(true);
        expect(await read(reader, HASH)).toBe('one two three');
        expect(await read(reader, HASH, 8)).toBe('three');
        expect(await reader.list()).toMatchObject([{ hash: HASH, bytes: BYTES.length }]);
      }
    });

    it('blob-store/verified-and-durable: refuses and removes a blob with another hash', async () => {
      const store = place.store();
      await expect(write(store, HASH, Buffer.from('four'))).rejects.toMatchObject({
        code: 'artifact_damaged',
      });
      expect(await store.has(HASH)).toBe(false);
      expect(await store.list()).toEqual([]);
    });

    it('blob-store/drafts-survive-restart: keeps what was written of an incomplete blob, and can read it', async () => {
      const draft = await place.store().draft(HASH, 'own');
      await draft.write(BYTES.subarray(0, 4));
      await draft.close();
      const store = place.store();
      expect(await store.has(HASH)).toBe(false);
      expect(await read(store, HASH, 0, 'own')).toBe('one ');
      const next = await store.draft(HASH, 'own');
      expect(next.bytes).toBe(4);
      await next.write(BYTES.subarray(4));
      await next.complete();
      await next.close();
      expect(await read(store, HASH)).toBe('one two three');
    });

    it('blob-store/isolated-drafts: keeps drafts apart, and checks one even if the blob is complete', async () => {
      const store = place.store();
      const other = await store.draft(HASH, 'other');
      await other.write(Buffer.from('junk'));
      await other.close();
      await expect(read(store, HASH)).rejects.toMatchObject({ code: 'not_found' });
      await write(store, HASH, BYTES);
      await expect(write(store, HASH, Buffer.from('junk'))).rejects.toThrow('expected the hash');
      await write(store, HASH, BYTES);
      expect(await store.list()).toContainEqual(expect.objectContaining({ draft: 'other' }));
      await store.remove(HASH, 'other');
      expect(await store.list()).toMatchObject([{ hash: HASH, bytes: BYTES.length }]);
    });

    it('removes blobs, and does not mind removing what is not there', async () => {
      const store = place.store();
      await write(store, HASH, BYTES);
      await store.remove(HASH);
      await store.remove(HASH);
      expect(await store.has(HASH)).toBe(false);
      await expect(read(store, HASH)).rejects.toMatchObject({ code: 'not_found' });
    });

    it('measures and verifies a complete blob', async () => {
      const store = place.store();
      expect(await store.verify(HASH)).toBe(false);
      await expect(store.sizeOf(HASH)).rejects.toMatchObject({ code: 'not_found' });
      await write(store, HASH, BYTES);
      expect([await store.verify(HASH), await store.sizeOf(HASH)]).toEqual([true, BYTES.length]);
    });

    it('tells how much space there is', async () => {
      expect(await place.store().freeBytes()).toBeGreaterThan(0);
    });
  });
}
