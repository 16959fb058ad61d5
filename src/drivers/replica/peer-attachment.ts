/**
 * Encodes the report on its children that a replica attaches to its vote (leadership on demand, ADR
 * 0011).
 */
import { limits } from '../../core/base/limits/limits.ts';
import { type PeerReport, peerReportSchema } from '../../core/model/messages/peer-report.ts';
import { parseBounded } from '../../core/model/validation.ts';
import { ORCHESTRATOR_FEATURES } from '../../features/orchestrator.ts';

/**
 * Encodes the report in at most `maxBytes`. The largest children are omitted first, so a hostile
 * one cannot push out the others. Their names take precedence (reports/omitted-is-unknown).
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
  let leftBytes = maxBytes - sizeOf({ ...fitted, children: [], omitted: [] });
  const take = (bytes: number) => {
    if (bytes > leftBytes) return false;
    leftBytes -= bytes;
    return true;
  };
  const named = report.children
    .map((child) => ({ child, restBytes: sizeOf(child) - sizeOf(child.name) }))
    .sort((a, b) => a.restBytes - b.restBytes)
    .filter(({ child }) => take(sizeOf(child.name) + 1));
  const children = named.flatMap(({ child, restBytes }) => (take(restBytes) ? child : []));
  const omitted = named.slice(children.length).map(({ child }) => child.name);
  return Buffer.from(JSON.stringify({ ...fitted, children, omitted }));
}

/** Decodes the report attached to a vote, or returns null if it is invalid. */
export function decodeReport(attachment: Uint8Array): PeerReport | null {
  try {
    const parsed = parseBounded(peerReportSchema, JSON.parse(new TextDecoder().decode(attachment)));
    return parsed.success ? parsed.data : null;
  } catch {
    return null;
  }
}

function sizeOf(value: unknown): number {
  return Buffer.byteLength(JSON.stringify(value));
}
