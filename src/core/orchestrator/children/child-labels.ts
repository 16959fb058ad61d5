/** Determines which children of an orchestrator may have nodes that match a label selector. */

import { includeUnavailable } from '../../capacity/summaries.ts';
import { isTrustedLabel } from '../../model/labels.ts';
import { confirmedValuesOf, type LabelClaims } from '../../model/messages/label-claims.ts';
import { type Summary, type SummaryGroup, UNCLEAR } from '../../model/messages/summary.ts';
import {
  labelsOfNode,
  matches,
  matchesParsed,
  type ParsedLabels,
  parseLabels,
  type Selector,
} from '../../model/selector.ts';

export interface LabelledChild {
  readonly name: string;
  readonly kind: 'node' | 'cluster';
  /** The cluster that the child is, or belongs to. */
  readonly cluster: string;
  readonly summary: Summary;
  /** Undefined if all labels of the summary count as confirmed. */
  readonly confirmedLabels?: LabelClaims | undefined;
}

/** Cached, because parsing labels takes longer than comparing them. */
const parsedLabels = new WeakMap<Summary, ParsedLabels>();

/** Whether the child is a node that matches the selector, or a cluster that may contain one. */
export function maySelect(select: Selector, child: LabelledChild): boolean {
  const { kind, summary } = child;
  if (kind === 'cluster') return summary.groups.some((group) => mayMatch(select, group, child));
  const labels = parsedLabels.get(summary) ?? parseLabels(labelsIn(child));
  parsedLabels.set(summary, labels);
  return matchesParsed(select, labels);
}

/** Labels that a summary of a cluster does not have, because they differ between its nodes. */
const OF_SINGLE_NODES = ['node', 'cores', 'memory', 'disk'];

/** Whether a node of the group may match. In a cluster, some labels are not known. */
export function mayMatch(
  select: Selector,
  { architecture, labels, unclearLabels }: SummaryGroup,
  child: LabelledChild,
): boolean {
  if (select.length === 0) return true;
  if (child.kind === 'node') return matches(select, labelsIn(child));
  const isUnclear = (key: string): boolean =>
    !Object.hasOwn(labels, key) &&
    !isTrustedLabel(key) &&
    (OF_SINGLE_NODES.includes(key) ||
      unclearLabels.includes(key) ||
      unclearLabels.includes(UNCLEAR) ||
      (key === 'arch' && architecture === UNCLEAR));
  const known = select.filter(({ key }) => !isUnclear(key));
  return (
    matches(known, {
      cluster: child.cluster,
      site: child.cluster,
      arch: architecture,
      ...labels,
    }) && mayHaveName(select, child.summary)
  );
}

/**
 * Whether the child's confirmed labels allow a node that matches the selector, whatever the child
 * claims now (labels/confirmed-for-secrets).
 */
export function isConfirmedFor(select: Selector, child: LabelledChild): boolean {
  const { confirmedLabels } = child;
  if (!confirmedLabels) return true;
  return select.every((condition) => {
    const { key } = condition;
    const { mayBeAbsent, mayBeAny, values } = confirmedValuesOf(confirmedLabels, key);
    if (mayBeAny || values.some((value) => matches([condition], { [key]: value }))) return true;
    if (!mayBeAbsent) return false;
    // Without the label, a property such as the name of the site has its place.
    const summary = unlabelled.getOrInsertComputed(child.summary, withoutLabels);
    return maySelect([condition], { ...child, summary });
  });
}

const unlabelled = new WeakMap<Summary, Summary>();

function withoutLabels(summary: Summary): Summary {
  const all = includeUnavailable(summary);
  return { ...all, groups: all.groups.map((one) => ({ ...one, labels: {}, unclearLabels: [] })) };
}

/** Whether the cluster may have a node of the wanted name. */
function mayHaveName(select: Selector, { nodeNames, namesComplete }: Summary): boolean {
  const ofName = select.filter(({ key }) => key === 'node');
  return !namesComplete || nodeNames.some((node) => matches(ofName, { node }));
}

function labelsIn({ cluster, name, summary }: LabelledChild) {
  return { cluster, site: cluster, ...labelsOfNode(summary), node: name };
}
