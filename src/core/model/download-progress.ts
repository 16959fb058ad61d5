/** The reason of an instance that waits for its image. */
import { roundBytes } from '../base/quantity.ts';

/** An orchestrator pulls from a registry, and its children download from their parents. */
export function formatProgress(
  verb: 'downloading' | 'pulling',
  receivedBytes: number,
  totalBytes: number,
): string {
  return `${verb} image: ${roundBytes(receivedBytes)} of ${roundBytes(totalBytes)}`;
}

export function showsProgress(reason: string): boolean {
  return /(?:downloading|pulling) image: \d/.test(reason);
}
