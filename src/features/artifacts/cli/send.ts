/** Sends the contents of artifacts and objects to an orchestrator, and shows the progress. */
import { type FileHandle, open } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { readableBytes } from '../../../cli/output/amounts.ts';
import { showProgress } from '../../../cli/output/progress.ts';
import type { Shell } from '../../../cli/shell.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { CodedError, type ErrorCode } from '../../../core/model/errors.ts';
import type { BlobClient } from './blob-client.ts';
import type { BlobOrigin } from './sources.ts';

/** How long the client keeps retrying to name the contents, by the error code of the refusal. */
const PATIENCE_MS: Partial<Record<ErrorCode, number>> = {
  artifact_missing: 300_000, // there is a new leader
  unavailable: 300_000, // the voters copy them from each other
  upgrade_needed: 10_000, // a replica has just joined
};
const PAUSE_MS = 500;

/**
 * Uploads the contents, then calls `name` to register them as an artifact or object, and returns
 * its result.
 */
export async function sendContents<T>(
  client: BlobClient,
  { stderr }: Pick<Shell, 'stderr'>,
  origins: readonly BlobOrigin[],
  name: () => Promise<T>,
): Promise<T> {
  const totalBytes = origins.reduce((sum, { blob }) => sum + blob.bytes, 0);
  let sentBytes = 0;
  let problem = '';
  const progress = showProgress(stderr, () => {
    const summary = `${readableBytes(sentBytes)} of ${readableBytes(totalBytes)} sent${problem}`;
    return { outline: summary, summary, obstacles: [] };
  });
  try {
    for (const startedMs = performance.now(); ; await delay(PAUSE_MS)) {
      sentBytes = 0;
      for (const origin of origins)
        await send(client, origin, (bytes) => {
          sentBytes += bytes;
          progress.changed();
        });
      try {
        return await name();
      } catch (error) {
        if (!(error instanceof CodedError)) throw error;
        if (performance.now() - startedMs > (PATIENCE_MS[error.code] ?? 0)) throw error;
        problem = `; ${error.message}`;
        progress.changed();
      }
    }
  } finally {
    progress.end();
  }
}

/**
 * Uploads a blob in pieces. The response to each piece gives the offset at which to continue, so an
 * interrupted upload resumes.
 */
async function send(
  client: BlobClient,
  { blob, bytes }: BlobOrigin,
  sent: (bytes: number) => void,
): Promise<void> {
  const file = typeof bytes === 'string' ? await open(bytes) : null;
  try {
    for (let at = 0, isOver = false; !isOver;) {
      const piece =
        typeof bytes === 'string'
          ? await readPiece(file, at)
          : bytes.subarray(at, at + limits.blobPieceBytes);
      if (piece.length === 0 && blob.bytes > 0) {
        const what = typeof bytes === 'string' ? bytes : `blob ${blob.sha256}`;
        throw new CodedError('artifact_damaged', `${what} changed during the upload`);
      }
      const received = await client.send(blob, at, piece);
      sent(received - at);
      at = received;
      isOver = at === blob.bytes;
    }
  } finally {
    await file?.close();
  }
}

async function readPiece(file: FileHandle | null, from: number): Promise<Uint8Array> {
  const piece = Buffer.alloc(limits.blobPieceBytes);
  const { bytesRead = 0 } = (await file?.read(piece, 0, piece.length, from)) ?? {};
  return piece.subarray(0, bytesRead);
}
