/**
 * Encodes the report on its children that a replica attaches to its vote (leadership on demand, ADR
 * 0013).
 */
import { limits } from '../../core/base/limits/limits.ts';
import { type PeerReport, peerReportSchema } from '../../core/model/messages/peer-report.ts';
import { ORCHESTRATOR_FEATURES } from '../../features/orchestrator.ts';

/**
 * Encodes the report in at most `maxBytes`. The leader treats an omitted child as offline, so the
 * largest children are dropped first, and a hostile one cannot push out the others.
 */
export function encodeReport(
  report: PeerReport,
  maxBytes: number = limits.peerAttachmentBytes,
): Uint8Array {
  const fitted = { ...report };
  for (const feature of ORCHESTRATOR_FEATURES)
    Object.assign(fitted, feature.fitPeerReport?.(report, { maxBytes, sizeOf }));
  const whole = Buffer.from(JSON.stringify(fitted));
  if (whole.length <= maxBytes) return whole;
  let leftBytes = maxBytes - sizeOf({ ...fitted, children: [] });
  const sized = report.children.map((child) => ({ child, bytes: sizeOf(child) + 1 }));
  const children: PeerReport['children'] = [];
  for (const { bytes, child } of sized.sort((a, b) => a.bytes - b.bytes)) {
    leftBytes -= bytes;
    if (leftBytes >= 0) children.push(child);
  }
  return Buffer.from(JSON.stringify({ ...fitted, children }));
}

/** Decodes the report attached to a vote, or returns null if it is invalid. */
export function decodeReport(attachment: Uint8Array): PeerReport | null {
  try {
    const parsed = peerReportSchema.safeParse(JSON.parse(new TextDecoder().decode(attachment)));
    return parsed.success ? parsed.data : null;
  } catch {
    return null;
  }
}

function sizeOf(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value));
}
