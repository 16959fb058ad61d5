/**
 * Counts the uploads that no artifact or object names yet. They belong to no namespace, but they
 * stay on the disk for `artifactLimits.blobKeptMs`, so without a limit one user could fill it (ADR
 * 0034).
 */

import { formatBytes } from '../../../core/base/quantity.ts';
import { CodedError } from '../../../core/model/errors.ts';
import { diskBytesOf, type FileBlob } from '../../../core/model/spec/artifact.ts';
import { artifactLimits } from '../core/limits.ts';

interface UserUploads {
  /** The user's unnamed uploads, keyed by `keyOf`, least recently written first. */
  readonly blobs: Map<string, { readonly diskBytes: number; readonly atMs: number }>;
  diskBytes: number;
}

export class UnnamedUploads {
  readonly #users = new Map<string, UserUploads>();

  /**
   * Counts a blob with its claimed size, or throws `quota_exceeded`. `quotaBytes` returns the sum
   * of the user's disk quotas, or infinity. The limit is twice that, so that a user can start again
   * after an abandoned upload, plus space for the file list of a folder.
   */
  add(user: string, blob: FileBlob, nowMs: number, quotaBytes: () => number): void {
    const uploads = this.#users.get(user) ?? { blobs: new Map(), diskBytes: 0 };
    for (const [key, { atMs }] of uploads.blobs) {
      if (nowMs - atMs < artifactLimits.blobKeptMs) break;
      forget(uploads, key);
    }
    const diskBytes = diskBytesOf(blob.bytes);
    if (!forget(uploads, keyOf(blob))) {
      const maxBytes = 2 * quotaBytes() + artifactLimits.artifactListBytes;
      if (maxBytes === Number.POSITIVE_INFINITY) return;
      if (uploads.diskBytes + diskBytes > maxBytes) {
        const [wanted, most] = [uploads.diskBytes + diskBytes, maxBytes].map(formatBytes);
        const what = `disk: your unnamed uploads would use ${wanted}; the limit is ${most}`;
        throw new CodedError('quota_exceeded', what);
      }
      if (uploads.blobs.size >= artifactLimits.knownBlobs)
        throw new CodedError(
          'limit_reached',
          `at most ${artifactLimits.knownBlobs} uploads can be waiting for an artifact or object to use them`,
        );
    }
    uploads.blobs.set(keyOf(blob), { diskBytes, atMs: nowMs });
    uploads.diskBytes += diskBytes;
    this.#users.set(user, uploads);
  }

  /**
   * Stops counting these blobs as unnamed uploads, because they now count towards the quota of a
   * namespace.
   */
  remove(user: string, blobs: readonly FileBlob[]): void {
    const uploads = this.#users.get(user);
    if (!uploads) return;
    for (const blob of blobs) forget(uploads, keyOf(blob));
    if (uploads.blobs.size === 0) this.#users.delete(user);
  }
}

function keyOf({ bytes, sha256 }: FileBlob): string {
  return `${sha256} ${bytes}`;
}

function forget(uploads: UserUploads, key: string): boolean {
  uploads.diskBytes -= uploads.blobs.get(key)?.diskBytes ?? 0;
  return uploads.blobs.delete(key);
}
