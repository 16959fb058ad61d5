/** Explains in words why a decision was made. Shared by the command line and the dashboard. */
import type {
  CandidateFacts,
  DecisionCause,
  DecisionRecord,
  PlacementFacts,
  RejectionReason,
} from '../../core/model/views/decisions.ts';

export const CAUSES: Readonly<Record<DecisionCause, string>> = {
  create: 'the service needed another instance',
  replace: 'the replaced instance was lost',
  migrate: 'the replaced instance had to move',
  update: 'the replaced instance had an older spec',
  refused: 'the first choice refused the instance',
  latency: 'users had high latency',
  overload: 'an instance was overloaded',
  demand: 'a user requested the service while it had no instance',
};

const REJECTIONS: Readonly<Record<RejectionReason, string>> = {
  not_connected: 'not connected',
  cordoned: 'cordoned',
  excluded: 'refused it earlier, or being vacated',
  host_port: 'with the host port in use',
  not_named: 'not the requested node or site',
  no_nodes: 'without nodes',
  resources: 'with insufficient free resources',
  unsuitable: 'that do not meet the requirements',
};

/** The policy that ranked the candidates. */
export function policyOf(seen: PlacementFacts | null): string {
  return seen?.module?.effect === 'ranked' ? 'module' : (seen?.policy ?? '');
}

export function moduleScoreOf({ candidates, module }: PlacementFacts, one: CandidateFacts): number {
  return Number((module?.scores[candidates.indexOf(one)] ?? 0).toPrecision(6));
}

export function whyOf(record: DecisionRecord, seen: PlacementFacts): string {
  const { candidates, module, others, policy } = seen;
  if (module?.effect === 'failed') return `${whyByPolicy(record, seen)}; the policy module failed`;
  if (module?.effect !== 'ranked') return whyByPolicy(record, seen);
  const able = candidates.length + others;
  if (able === 1) return 'the only candidate that the policy module accepts';
  const tie = module.scores[0] === module.scores[1] ? `, then by ${policy}` : '';
  return `the best of ${able} candidates by the policy module${tie}`;
}

function whyByPolicy(
  { choice }: DecisionRecord,
  { policy, candidates, others }: PlacementFacts,
): string {
  const able = candidates.length + others;
  if (able === 1) return `the only suitable candidate (policy ${policy})`;
  const [best, second] = candidates;
  const tie =
    best?.name === choice && second?.score === best.score
      ? ', chosen at random from equal scores'
      : '';
  return `the best of ${able} suitable candidates by policy ${policy}${tie}`;
}

export function othersOf({ module, others, rejected }: PlacementFacts): string {
  const byCount = Object.entries(rejected).sort(([, a], [, b]) => b - a);
  const parts = byCount.map(
    ([reason, count]) => `${count} ${REJECTIONS[reason as RejectionReason] ?? reason}`,
  );
  if (module?.excluded) parts.unshift(`${module.excluded} by the policy module`);
  return [
    ...(others > 0 ? [`${others} more were suitable.\n`] : []),
    ...(parts.length > 0 ? [`Rejected: ${parts.join(', ')}.\n`] : []),
  ].join('');
}
