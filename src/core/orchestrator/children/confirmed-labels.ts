/**
 * The confirmed labels of a child are those of its first report, and those that an administrator
 * has set or confirmed through this orchestrator. Its other claims are pending.
 *
 * Invariants:
 *  - labels/confirmed-for-secrets: A confidential program, config or secret goes to a child only if
 *    the child's confirmed labels select it too.
 *  - labels/pending-stops-nothing: What a child already has stays, at the version that it has.
 *  - labels/one-entry-per-member: Only the first report is written to the log.
 */
import { declaredSites } from '../../../services/sites/core/declared-sites.ts';
import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import { includeUnavailable } from '../../capacity/summaries.ts';
import { isTrustedLabel } from '../../model/labels.ts';
import {
  absenceOf,
  claimsOf,
  claimsOfChanges,
  isConfirmed,
  keyOfClaim,
  type LabelClaims,
} from '../../model/messages/label-claims.ts';
import type { Summary } from '../../model/messages/summary.ts';
import { splitSitePath } from '../../model/sites/site-path.ts';
import type { Changes } from '../state/changes.ts';
import type { ChildState } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import { summaryOf } from './node-labels.ts';
import type { ObservedChild } from './observed-child.ts';

type ReportedSummary = Pick<ObservedChild, 'summary'>;

const NONE: LabelClaims = [];

/**
 * Undefined while the first report is on its way into the log, in which case all of its claims
 * count. A cluster that is still waiting for its nodes has not made that report.
 */
export function confirmedLabelsOf(
  member: ChildState,
  link: ReportedSummary | undefined,
): LabelClaims | undefined {
  return member.confirmedLabels ?? (link?.summary?.isIncomplete ? NONE : undefined);
}

const knownPending = new WeakMap<Summary, { confirmed: LabelClaims; pending: LabelClaims }>();

export function pendingLabelsOf(
  member: ChildState,
  link: ReportedSummary | undefined,
): LabelClaims {
  const confirmed = confirmedLabelsOf(member, link);
  const summary = link && summaryOf(member, link);
  if (!confirmed || !summary) return NONE;
  const known = knownPending.get(summary);
  if (known?.confirmed === confirmed) return known.pending;
  const claims = claimsOf(includeUnavailable(summary).groups, confirmed.map(keyOfClaim));
  const pending = claims.filter((claim) => !isConfirmed(confirmed, claim));
  knownPending.set(summary, { confirmed, pending });
  return pending;
}

/** Records the first report of a child, together with the labels that were given to it before. */
export function recordFirstLabels(
  state: OrchestratorState,
  { child, claims }: { readonly child: string; readonly claims: LabelClaims },
  changes: Changes,
): void {
  const member = state.children.get(child);
  if (!member || member.confirmedLabels || member.record.isRevoked) return;
  member.confirmedLabels = claims;
  const sites = member.record.kind === 'cluster' ? declaredSites(state) : [];
  const given = sites.filter(({ name }) => splitSitePath(name)[0] === child);
  const labels = [member.labels ?? {}, ...given.map((site) => site.labels)];
  const ofFeatures = state.queries.flatMap((one) => one.labelsGivenTo?.(state, child) ?? []);
  confirmLabels(member, [...labels.flatMap(claimsOfChanges), ...ofFeatures], changes);
  changes.changedChildren.add(child);
  changes.capacityFreed = true;
}

/**
 * Adds to the confirmed labels of a child that has made its first report. A node has one value for
 * each key, so a new one replaces the old. A cluster loses only the values of the `withdrawn` keys.
 * Returns false if the result would exceed the limit.
 */
export function confirmLabels(
  member: ChildState,
  claims: LabelClaims,
  changes: Changes,
  withdrawn: readonly string[] = [],
): boolean {
  const { confirmedLabels: before, record } = member;
  if (!before) return true;
  const added = claims.filter((claim) => !isTrustedLabel(claim));
  const [oldKeys, keys] = [new Set(before.map(keyOfClaim)), new Set(added.map(keyOfClaim))];
  const isNode = record.kind === 'node';
  const kept = before.filter((claim) => !withdrawn.includes(keyOfClaim(claim)));
  const all = isNode
    ? [...before.filter((claim) => !keys.has(keyOfClaim(claim))), ...added]
    : // The cluster's other nodes may go on without a label that is new.
      [...kept, ...added, ...[...keys.difference(oldKeys)].map(absenceOf)];
  const after = [...new Set(all)].sort();
  if (after.length > limits.confirmedLabels) return false;
  if (isEqual(after, before)) return true;
  member.confirmedLabels = after;
  changes.changedChildren.add(record.name);
  changes.capacityFreed = true;
  return true;
}
