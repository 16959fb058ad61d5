/**
 * Computes the plan for `tendril rebalance`, passing the planner's queries to the policy module.
 */
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok, type Result, refused } from '../../../core/base/result.ts';
import type { RequestRefusal } from '../../../core/model/requests.ts';
import type { RebalancePlan, RebalanceRequest } from '../../../core/model/views/rebalance.ts';
import type { Orchestrator } from '../../../core/orchestrator/orchestrator.ts';
import { planRebalance } from '../../../core/placement/rebalance.ts';
import type { Clock } from '../../../ports/clock.ts';
import type { PolicyModule } from '../../../ports/policy-module.ts';

export interface RebalanceComponents {
  readonly clock: Clock;
  readonly core: Pick<Orchestrator, 'surveyForRebalance'>;
  readonly policyModule: PolicyModule | null;
}

/**
 * Computes the rebalance plan. Refuses if the policy module fails, because falling back to the
 * built-in policy would undo the module's placements.
 */
export async function makeRebalancePlan(
  { clock, core, policyModule }: RebalanceComponents,
  request: RebalanceRequest,
): Promise<Result<RebalancePlan, RequestRefusal>> {
  const survey = core.surveyForRebalance(request, clock.nowMs());
  if (!survey.ok) return survey;
  const planner = planRebalance(survey.value);
  let deadlineMs: number | null = null;
  let step = planner.next();
  while (!step.done) {
    const answer = await must(policyModule, 'a policy module').ask(step.value);
    if (!answer.ok) return refuse(`the policy module ${answer.error.problem}`);
    // Start the deadline after the first response, because that one includes the process's start-up
    // time.
    deadlineMs ??= clock.elapsedMs() + limits.rebalanceTimeoutMs;
    if (clock.elapsedMs() > deadlineMs)
      return refuse('the policy module is too slow; specify one service, or allow fewer moves');
    step = planner.next(answer.value);
  }
  return ok({ ...step.value, skipped: survey.value.skipped });
}

function refuse(problem: string): Result<never, RequestRefusal> {
  return refused({ code: 'conflict', what: `nothing was moved: ${problem}`, details: [] });
}
