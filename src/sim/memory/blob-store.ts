import { createHash } from 'node:crypto';
import { CodedError } from '../../core/model/errors.ts';
import type { StoredBlob } from '../../features/artifacts/core/eviction.ts';
import type { BlobDraft, BlobStore } from '../../features/artifacts/ports/blob-store.ts';
import type { Clock } from '../../ports/clock.ts';

interface MemoryBlob {
  readonly hash: string;
  readonly draft?: string;
  bytes: Buffer;
  usedMs: number;
}

export class MemoryBlobStore implements BlobStore {
  readonly #clock: Clock;
  readonly #capacity: number;
  readonly #blobs = new Map<string, MemoryBlob>();

  constructor(clock: Clock, capacity = Number.MAX_SAFE_INTEGER) {
    this.#clock = clock;
    this.#capacity = capacity;
  }

  async list(): Promise<readonly StoredBlob[]> {
    return [...this.#blobs.values()].map((blob) => ({ ...blob, bytes: blob.bytes.length }));
  }

  async freeBytes(): Promise<number> {
    return (await this.list()).reduce((free, { bytes }) => free - bytes, this.#capacity);
  }

  async has(hash: string): Promise<boolean> {
    const blob = this.#blobs.get(hash);
    if (!blob) return false;
    blob.usedMs = this.#clock.nowMs();
    return true;
  }

  async sizeOf(hash: string): Promise<number> {
    const blob = this.#blobs.get(hash);
    if (!blob) throw new CodedError('not_found', `blob ${hash}`);
    return blob.bytes.length;
  }

  async verify(hash: string): Promise<boolean> {
    return this.#blobs.has(hash);
  }

  async draft(hash: string, draft: string): Promise<BlobDraft> {
    const usedMs = this.#clock.nowMs();
    const key = keyOf(hash, draft);
    const blob = this.#blobs.get(key) ?? { hash, draft, bytes: Buffer.alloc(0), usedMs };
    this.#blobs.set(key, blob);
    return {
      get bytes() {
        return blob.bytes.length;
      },
      write: async (bytes) => {
        blob.bytes = Buffer.concat([blob.bytes, bytes]);
      },
      complete: async () => {
        const found = createHash('sha256').update(blob.bytes).digest('hex');
        this.#blobs.delete(key);
        if (found !== hash)
          throw new CodedError('artifact_damaged', `expected the hash ${hash}, found ${found}`);
        this.#blobs.set(hash, { hash, bytes: blob.bytes, usedMs: this.#clock.nowMs() });
      },
      close: async () => undefined,
    };
  }

  async *read(hash: string, from: number, draft?: string): AsyncGenerator<Uint8Array> {
    const bytes = (this.#blobs.get(hash) ?? this.#blobs.get(keyOf(hash, draft)))?.bytes.subarray(
      from,
    );
    if (bytes === undefined) throw new CodedError('not_found', `blob ${hash}`);
    if (bytes.length > 0) yield bytes;
  }

  async remove(hash: string, draft?: string): Promise<void> {
    this.#blobs.delete(keyOf(hash, draft));
  }
}

function keyOf(hash: string, draft: string | undefined): string {
  return draft === undefined ? hash : `${hash}.${draft}`;
}
