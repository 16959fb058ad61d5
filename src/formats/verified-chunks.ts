import { createHash } from 'node:crypto';

/** Passes the chunks on, and throws `damaged()` after the last one if they have another hash. */
export async function* verifiedChunks(
  chunks: AsyncIterable<Uint8Array>,
  sha256: string,
  damaged: () => Error,
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  for await (const chunk of chunks) {
    hash.update(chunk);
    yield chunk;
  }
  if (hash.digest('hex') !== sha256) throw damaged();
}
