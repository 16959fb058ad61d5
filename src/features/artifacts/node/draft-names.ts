/** The names of incomplete blobs in the store (artifacts/draft-per-sender). */
import type { BlobReference, BlobSender } from '../../../core/model/spec/artifact.ts';
import { sha256 as hashOf } from '../../../drivers/sha256.ts';

/**
 * The sender used for blobs that this machine fetches or stores itself. No user can have its empty
 * name.
 */
export const MACHINE: BlobSender = { name: '', maySkip: true };

/** A separate name for each sender and each claimed size. */
export function draftName({ bytes, sha256 }: BlobReference, sender: BlobSender): string {
  return hashOf(`${sha256} ${bytes} ${sender.name}`).slice(0, 32);
}

export function patchDraftName(blob: BlobReference): string {
  return `${draftName(blob, MACHINE)}patch`;
}
