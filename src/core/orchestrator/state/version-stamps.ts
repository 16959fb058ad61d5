/**
 * Tells apart two versions of a child's desired state that have the same number (ADR 0007). An
 * orchestrator that starts from a backup issues its version numbers a second time. So each version
 * is stamped with the time of the log entry that created it, much as Raft pairs an index with a
 * term. The stamp travels as a suffix of the epoch, which children store and return unread.
 */
import { limits } from '../../base/limits/limits.ts';
import type { Hello } from '../../model/messages/messages.ts';
import type { ChildState } from './records.ts';
import type { OrchestratorState } from './state.ts';

/** Stamps the versions that the log entry with this time has added. */
export function stampVersions(member: ChildState, atMs: number): void {
  const { stamps = [], version } = member;
  if (version <= (stamps.at(-1)?.version ?? 0)) return;
  member.stamps = [...stamps.slice(1 - limits.versionStamps), { version, atMs }];
}

/** The `epoch` of a message that brings the child to `version`: `EPOCH` or `EPOCH/STAMP`. */
export function stampedEpoch(
  { epoch }: OrchestratorState,
  { stamps }: ChildState,
  version: number,
): string {
  const stamp = version > 0 ? stamps?.find((one) => one.version >= version) : undefined;
  return stamp ? `${epoch}/${Math.trunc(stamp.atMs).toString(36)}` : epoch;
}

/**
 * Whether the child's desired state is a version that this log issued. If it is not, or its stamp
 * is too old to verify, the child must be sent the whole desired state.
 */
export function isKnownVersion(
  state: OrchestratorState,
  member: ChildState,
  { epoch, version }: Pick<Hello, 'epoch' | 'version'>,
): boolean {
  return version <= member.version && epoch === stampedEpoch(state, member, version);
}

/** Whether the child has a version of the current epoch that this replica has not reached. */
export function isAhead(
  state: OrchestratorState,
  member: ChildState,
  hello: Pick<Hello, 'epoch' | 'version'>,
): boolean {
  return hello.epoch.split('/', 1)[0] === state.epoch && hello.version > member.version;
}
