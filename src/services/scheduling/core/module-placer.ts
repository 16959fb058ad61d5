/** Uses the policy module's scores to choose among the candidates that passed the filter. */

import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { PolicyService } from '../../../core/model/policy-module.ts';
import { nameOfVariant } from '../../../core/model/spec/variant-schema.ts';
import type { ModuleFacts } from '../../../core/model/views/decisions.ts';
import type { RefusalView } from '../../../core/model/views/views.ts';
import type { OrchestratorContext } from '../../../core/orchestrator/context.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { buildPolicyQuery } from '../../../core/placement/policy-query.ts';
import { type RankedChoice, Ranking } from '../../../core/placement/ranking.ts';
import type { Candidate } from '../../../core/placement/requirement.ts';
import { refusalsOf, type ScoredCandidate } from '../../../core/placement/scoring.ts';
import type { PlacementDemand } from './demands.ts';
import { ModuleScores } from './module-scores.ts';

/** The reason for the refusal, worded to complete a sentence that begins with the child's name. */
export const EXCLUDED_BY_MODULE = 'is excluded by the policy module';

export class ModulePlacer {
  readonly scores: ModuleScores;
  readonly #context: OrchestratorContext;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.scores = new ModuleScores(context);
  }

  /**
   * Chooses a candidate using the module's scores. While the scores are pending, returns a refusal
   * with no reasons.
   */
  choose(
    serviceKey: string,
    demanded: PlacementDemand,
    candidates: readonly Candidate[],
    exclude: ReadonlyMap<string, string>,
  ): Result<RankedChoice, readonly RefusalView[]> {
    const { demand, policy, isOwnPolicy } = demanded;
    const ranking = Ranking.of(demand, policy, candidates);
    const fitting = ranking.fitting(exclude);
    if (fitting.length === 0) return refused(refusalsOf({ ...demand, exclude }, candidates));
    const service = must(this.#context.state.services.get(serviceKey), 'the service');
    const question = buildPolicyQuery(
      describeService(service, demanded),
      fitting.map(({ candidate }) => candidate),
    );
    const scores = this.scores.scoresFor(serviceKey, question);
    if (scores === 'awaited') return refused([]);
    const scoreOf = ({ candidate }: ScoredCandidate) => scores?.get(candidate.name) ?? 0;
    const accepted = fitting.filter(({ candidate }) => scores?.has(candidate.name) ?? true);
    // The sort is stable, so the built-in policy breaks ties.
    if (!isOwnPolicy) accepted.sort((a, b) => scoreOf(b) - scoreOf(a));
    const listed = accepted.slice(0, limits.decisionCandidates);
    const choice = ranking.choiceOf(listed, exclude);
    if (!choice) {
      this.scores.noteExclusion(serviceKey);
      const all = new Map(exclude);
      for (const { candidate } of fitting) all.set(candidate.name, EXCLUDED_BY_MODULE);
      return refused(refusalsOf({ ...demand, exclude: all }, candidates));
    }
    this.scores.notePlacement();
    const module: ModuleFacts = {
      effect: scores === null ? 'failed' : isOwnPolicy ? 'narrowed' : 'ranked',
      scores: scores === null ? [] : listed.map(scoreOf),
      excluded: fitting.length - accepted.length,
    };
    const facts = { ...choice.facts, others: accepted.length - listed.length };
    return ok({ ...choice, facts: { ...facts, module } });
  }
}

export function describeService(
  { labels, service: name }: ServiceRecord,
  { demand, isOwnPolicy, policy }: PlacementDemand,
): PolicyService {
  const { need: resources, runtime: offered } = demand;
  const runtime = typeof offered === 'string' ? offered : offered.map(nameOfVariant).join();
  return { name, labels, runtime, resources, policy: isOwnPolicy ? policy : null };
}
