/** Explains to a waiting user why a candidate cannot accept a demand. */

import { includeUnavailable } from '../capacity/summaries.ts';
import { fits, ZERO } from '../capacity/vectors.ts';
import { hasFullDisk } from '../model/conditions.ts';
import type { SummaryGroup } from '../model/messages/summary.ts';
import type { RefusalView } from '../model/views/views.ts';
import { lacking, lackingDevice } from './amounts.ts';
import { CANDIDATE_CONSTRAINTS, NO, type PlacementRefusalKind } from './constraints.ts';
import type { Candidate, Demand } from './requirement.ts';

export interface PlacementRefusal {
  readonly child: string;
  readonly kind: PlacementRefusalKind;
  /**
   * The reason for the refusal, worded to complete a sentence that begins with the child's name.
   */
  readonly detail: string;
}

/**
 * Why the candidate cannot accept the demand now, or null if it can. A lasting reason precedes one
 * that the user would resolve in vain. An unavailable candidate is reported as such, because its
 * summary may be out of date.
 */
export function explain(demand: Demand, candidate: Candidate): PlacementRefusal | null {
  const refusal = refusalBy(demand, candidate, 'free');
  const mayHideAnother = refusal?.kind === 'host_port' || refusal?.kind === 'software';
  return (mayHideAnother && explainPermanently(demand, candidate)) || refusal;
}

/**
 * Why the candidate could not accept the demand even if it ran nothing else and all of its nodes
 * were available. Null if it might.
 */
export function explainPermanently(demand: Demand, candidate: Candidate): PlacementRefusal | null {
  return refusalBy(
    demand,
    { ...candidate, summary: includeUnavailable(candidate.summary) },
    'ever',
  );
}

/**
 * Whether one of the candidate's available nodes might accept the demand if it ran nothing else.
 */
export function suitsAvailableNode(demand: Demand, candidate: Candidate): boolean {
  return refusalBy(demand, candidate, 'ever') === null;
}

/**
 * Whether `placement` may select any node of the candidate, available or not. Runtimes, devices and
 * capacity are ignored, because a container engine may be down or a camera unplugged only
 * temporarily. So are pending labels (labels/pending-stops-nothing).
 */
export function matchesPlacement(demand: Demand, candidate: Candidate): boolean {
  const constraints = demand.constraints.filter(
    ({ kind }) => kind !== 'runtime' && kind !== 'pending_label',
  );
  return explainPermanently({ ...demand, constraints, need: ZERO }, candidate) === null;
}

/**
 * Whether the refusal is due to a lack of capacity, so that stopping another instance could resolve
 * it.
 */
export function isLackOfCapacity({ kind }: Pick<RefusalView, 'kind'>): boolean {
  return kind === 'resources' || kind === 'devices' || kind === 'host_port';
}

function refusalBy(
  demand: Demand,
  candidate: Candidate,
  when: 'free' | 'ever',
): PlacementRefusal | null {
  const { name: child } = candidate;
  for (const { isMet, isTemporary, kind, reason } of CANDIDATE_CONSTRAINTS)
    if ((when === 'free' || !isTemporary) && !isMet(demand, candidate))
      return { child, kind, detail: reason(demand, candidate) };
  const refusal = refusalByGroups(demand, candidate, when);
  return refusal && { child, ...refusal };
}

function refusalByGroups(
  demand: Demand,
  candidate: Candidate,
  when: 'free' | 'ever',
): Omit<PlacementRefusal, 'child'> | null {
  const { kind: childKind, summary } = candidate;
  let matching: readonly SummaryGroup[] = summary.groups;
  for (const [at, { check, kind, reason }] of demand.constraints.entries()) {
    const isMet = (group: SummaryGroup): boolean => check(group, candidate) !== NO;
    const narrowed = matching.filter(isMet);
    if (narrowed.length === 0) {
      if (!summary.groups.some(isMet))
        return { kind, detail: reason(summary.groups, childKind, candidate) };
      const terms = demand.constraints.slice(0, at + 1).map(({ term }) => term);
      return { kind: 'combination', detail: `has no single node with all of: ${terms.join(', ')}` };
    }
    matching = narrowed;
  }
  const room = matching.flatMap((group) =>
    when === 'ever' ? [group.largest] : group.points.map(({ free }) => free),
  );
  if (room.some((free) => fits(demand.need, free))) return null;
  if (childKind === 'node' && hasFullDisk(summary) && when === 'free' && demand.need.diskBytes > 0)
    return { kind: 'resources', detail: 'has a full disk' };
  const isAll = matching.length === summary.groups.length;
  const where = childKind === 'node' ? 'here' : isAll ? 'any node' : 'any matching node';
  const idle = matching.map(({ largest }) => largest);
  const device = lackingDevice(demand.need, room, idle, where);
  if (device !== null) return { kind: 'devices', detail: device };
  return { kind: 'resources', detail: lacking(demand.need, room, when, where) };
}

const PLURALS = new Map([
  ['is', 'are'],
  ['has', 'have'],
  ['needs', 'need'],
  ['runs', 'run'],
]);

/**
 * Summarises the refusals in one line, such as `3 nodes are not node hq, 1 has port 8080 in use`.
 */
export function summariseRefusals(refusals: readonly RefusalView[], noun: string): string {
  const [first] = refusals;
  const isSame = refusals.every(({ detail }) => detail === first?.detail);
  if (isSame && first?.kind === 'node') return `there is no node ${first.detail.split(' ').at(-1)}`;
  if (isSame && first?.kind === 'cluster')
    return `there is no ${first.detail.slice('is not '.length)}`;
  const counts = new Map<string, number>();
  for (const { detail, kind } of refusals) {
    const reason = kind === 'resources' ? 'has insufficient free resources' : detail;
    counts.set(reason, (counts.get(reason) ?? 0) + 1);
  }
  const reasons = [...counts].sort((a, b) => b[1] - a[1]);
  const parts = reasons.slice(0, REASONS_SHOWN).map(([reason, count], at) => {
    const [verb = '', ...rest] = reason.split(' ');
    const subject = at > 0 ? count : `${count} ${noun}${count === 1 ? '' : 's'}`;
    return `${subject} ${[count === 1 ? verb : (PLURALS.get(verb) ?? verb), ...rest].join(' ')}`;
  });
  const others = reasons.slice(REASONS_SHOWN).reduce((sum, [, count]) => sum + count, 0);
  return [...parts, ...(others > 0 ? [`${others} for other reasons`] : [])].join(', ');
}

const REASONS_SHOWN = 4;
