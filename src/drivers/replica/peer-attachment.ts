/**
 * Encodes the report on its children that a replica attaches to its vote (leadership on demand, ADR
 * 0013).
 */
import { limits } from '../../core/base/limits/limits.ts';
import { type PeerReport, peerReportSchema } from '../../core/model/messages/peer-report.ts';
import { ORCHESTRATOR_FEATURES } from '../../features/orchestrator.ts';

/**
 * Encodes the report in at most `maxBytes`, dropping children that do not fit. The leader places no
 * instances on children that it has not heard about.
 */
export function encodeReport(
  report: PeerReport,
  maxBytes: number = limits.peerAttachmentBytes,
): Uint8Array {
  const fitted = { ...report };
  for (const feature of ORCHESTRATOR_FEATURES)
    Object.assign(fitted, feature.fitPeerReport?.(report, { maxBytes, sizeOf }));
  for (let { children } = report; ; children = children.slice(0, Math.floor(children.length / 2))) {
    const bytes = Buffer.from(JSON.stringify({ ...fitted, children }));
    if (bytes.length <= maxBytes || children.length === 0) return bytes;
  }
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
