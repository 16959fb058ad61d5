/** Tells the operator why a machine that has once joined is refused now. */
import {
  type ChildPeer,
  type ChildRecord,
  isKeyOf,
  type PresentedKey,
} from '../../model/messages/membership.ts';
import type { OrchestratorContext } from '../context.ts';

/** A refused machine retries every few seconds, and each event is written to disk. */
const REPEAT_MS = 24 * 60 * 60_000;

export function noticeRefusal(
  context: OrchestratorContext,
  peer: Omit<ChildPeer, 'certificateFingerprint'>,
): void {
  const { kind, name } = peer;
  const message = explainRefusal(context.state.children.get(name)?.record, peer);
  const event = { level: 'warning', subject: `${kind}/${name}`, message } as const;
  if (!context.hasEvent(event, context.nowMs - REPEAT_MS)) context.addEvent(event);
}

function explainRefusal(record: ChildRecord | undefined, key: PresentedKey): string {
  if (record?.needsApproval && isKeyOf(record, key))
    return `is back, and waits for: tendril authority approve ${record.name}`;
  if (record?.isRevoked) return 'refused: it was revoked, and is still trying to connect';
  if (record)
    return 'refused a machine with an old key: another one has joined under this name since';
  return 'refused: it was removed, or it joined after the backup that was restored; see tendril restore diff, or join it again with a new token';
}
