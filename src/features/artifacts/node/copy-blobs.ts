import { call } from '../../../adapters/tls/call.ts';
import type { ChildIdentity } from '../../../adapters/tls/dial.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import { artifactLimits } from '../core/limits.ts';

/**
 * The timeout for a copy request. The other replica keeps copying after it expires, so the caller
 * can retry.
 */
export const COPIES_TIMEOUT_MS = 5_000;

/**
 * Asks the replica at `url` to copy these blobs from the others, and resolves when it has all of
 * them on disk. Rejects with a `CodedError`.
 */
export async function copyBlobs(
  url: string,
  blobs: readonly BlobReference[],
  trust: ChildIdentity,
): Promise<void> {
  for (let at = 0; at < blobs.length; at += artifactLimits.objectsPerRequest) {
    const body = { blobs: blobs.slice(at, at + artifactLimits.objectsPerRequest) };
    const timeoutMs = COPIES_TIMEOUT_MS;
    await call({ url, method: 'POST', path: '/v1/replicas/blobs', trust, body, timeoutMs });
  }
}
