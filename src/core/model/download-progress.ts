/** The reason of an instance that waits for its image. */
import { parseBytes, roundBytes } from '../base/quantity.ts';

/** An orchestrator pulls from a registry, and its children download from their parents. */
export function formatProgress(
  verb: 'downloading' | 'pulling',
  receivedBytes: number,
  totalBytes: number,
): string {
  return `${verb} image: ${roundBytes(receivedBytes)} of ${roundBytes(totalBytes)}`;
}

/** From 0 to 1, or undefined if the reason is not the progress of a download. */
export function downloadedShare(reason: string): number | undefined {
  const [, received = '', total = ''] =
    /ing image: ([\w.]{1,8}) of ([\w.]{1,8})/.exec(reason) ?? [];
  const totalBytes = parseBytes(total);
  return totalBytes ? Math.min(1, (parseBytes(received) ?? 0) / totalBytes) : undefined;
}

export function showsProgress(reason: string): boolean {
  return /(?:downloading|pulling) image: \d/.test(reason);
}
