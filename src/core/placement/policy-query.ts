/** Describes candidates for a policy module. */
import { enclose } from '../capacity/geo.ts';
import { compareText } from '../capacity/groups.ts';
import type { SummaryGroup } from '../model/messages/summary.ts';
import type { PolicyCandidate, PolicyQuery, PolicyService } from '../model/policy-module.ts';
import type { Position } from '../model/spec/service.ts';
import type { Candidate } from './requirement.ts';

export function buildPolicyQuery(
  service: PolicyService,
  candidates: readonly Candidate[],
): PolicyQuery {
  const sorted = candidates.toSorted((a, b) => compareText(a.name, b.name));
  return { service, candidates: sorted.map(describeCandidate) };
}

function describeCandidate(candidate: Candidate): PolicyCandidate {
  const { name, kind, instancesOfService: instances } = candidate;
  const { free, groups, load, nodes, total } = candidate.summary;
  const labels = commonLabels(groups);
  return { name, kind, nodes, labels, position: centreOf(groups), total, free, load, instances };
}

function commonLabels([first, ...others]: readonly SummaryGroup[]): PolicyCandidate['labels'] {
  return Object.fromEntries(
    Object.entries(first?.labels ?? {}).filter(([key, value]) =>
      others.every(({ labels }) => labels[key] === value),
    ),
  );
}

/** The mean position of the nodes. Null if none has a position. */
export function centreOf(groups: readonly SummaryGroup[]): Position | null {
  const circles = groups.flatMap(({ points, position, radiusKm }) =>
    position
      ? { position, radiusKm, weight: points.reduce((sum, { count }) => sum + count, 0) }
      : [],
  );
  return circles.length > 0 ? enclose(circles).position : null;
}
