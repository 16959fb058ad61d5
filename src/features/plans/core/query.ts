/** What a user asks of a plan, and what the planner returns. */
import type { Principal } from '../../../core/access/principal.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import type { RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { FleetPlan } from './schema.ts';

export interface PlanQuery {
  readonly principal: Principal;
  readonly requests: readonly ClientRequest[];
  /** Whether the rollouts ignore maintenance windows. */
  readonly now?: boolean | undefined;
  readonly lose?: string | undefined;
}

export interface PlanResult {
  /** The response to each request. */
  readonly results: readonly RequestResult[];
  readonly plan: FleetPlan;
}
