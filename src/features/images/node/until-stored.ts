import { CodedError } from '../../../core/model/errors.ts';
import type { BlobReference } from '../../../core/model/spec/artifact.ts';
import type { DownloadStatus } from '../core/schema.ts';

/** Repeats a long poll until the download has ended, and reports each change of its progress. */
export async function untilStored(
  poll: () => Promise<DownloadStatus>,
  onProgress?: (progress: string) => void,
): Promise<BlobReference> {
  for (let last = ''; ;) {
    const status = await poll();
    if (status.state === 'stored') return status.contents;
    if (status.state === 'failed') throw new CodedError(status.code, status.what);
    if (status.progress !== last) onProgress?.(status.progress);
    last = status.progress;
  }
}
