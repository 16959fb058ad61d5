/**
 * The labels of nodes. A node announces its labels, and operators can change them while it runs.
 * These changes are stored in the log, and take precedence over what the node announces. Placement,
 * the pool and all views use the result, and the node receives the changes for the templates of its
 * services.
 *
 *  - labels/trusted-by-request: A node has a trusted label only if a request to its orchestrator
 *    has set it.
 *  - labels/trusted-via-cluster: A node of a cluster has a trusted label here only if the cluster
 *    has the same one here.
 */
import { includeUnavailable } from '../../capacity/summaries.ts';
import { isTrustedLabel, type LabelChanges, type Labels, withChanges } from '../../model/labels.ts';
import { type Summary, type SummaryGroup, UNCLEAR } from '../../model/messages/summary.ts';
import type { Changes } from '../state/changes.ts';
import type { ChildState } from '../state/records.ts';
import { subjectOf } from './children.ts';
import type { ObservedChild } from './observed-child.ts';

/** Stores an operator's label changes for a child. `labels` replaces all earlier changes. */
export function changeLabels(member: ChildState, labels: LabelChanges, changes: Changes): void {
  member.labels = labels;
  const { name } = member.record;
  changes.changedChildren.add(name);
  changes.reassignedChildren.add(name);
  changes.event(subjectOf(member), 'labels changed');
}

const changedSummaries = new WeakMap<
  Summary,
  { readonly labels: LabelChanges | undefined; readonly summary: Summary }
>();

/**
 * The summary that the child reported, with its current labels. Returns the same object until
 * either changes.
 */
export function summaryOf(
  { labels, record }: ChildState,
  { summary }: Pick<ObservedChild, 'summary'>,
): Summary | null {
  if (summary === null) return null;
  const known = changedSummaries.get(summary);
  if (known && known.labels === labels) return known.summary;
  if (labels === undefined && !includeUnavailable(summary).groups.some(hasTrustedLabel))
    return summary;
  const relabel = (group: SummaryGroup) => ({
    ...group,
    labels: withChanges(
      withoutTrusted(group.labels),
      record.kind === 'node' ? (labels ?? {}) : confirmedIn(group, labels ?? {}),
    ),
  });
  const { groups, unavailable } = summary;
  const changed = {
    ...summary,
    groups: groups.map(relabel),
    ...(unavailable && {
      unavailable: { ...unavailable, groups: unavailable.groups.map(relabel) },
    }),
  };
  changedSummaries.set(summary, { labels, summary: changed });
  return changed;
}

function hasTrustedLabel({ labels }: SummaryGroup): boolean {
  for (const key in labels) if (isTrustedLabel(key)) return true;
  return false;
}

function withoutTrusted(labels: Labels): Labels {
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !isTrustedLabel(key)));
}

/**
 * Returns the cluster's labels that the group's nodes also have, or may have
 * (labels/trusted-via-cluster).
 */
function confirmedIn({ labels, unclearLabels }: SummaryGroup, set: LabelChanges): LabelChanges {
  const isUnclear = (key: string) => unclearLabels.includes(key) || unclearLabels.includes(UNCLEAR);
  return Object.fromEntries(
    Object.entries(set).filter(([key, value]) =>
      Object.hasOwn(labels, key) ? labels[key] === value : isUnclear(key),
    ),
  );
}
