/** Where the copies of an orchestrator's own nodes go, and what may cross a link to get there. */
import type { OrchestratorState } from '../../../../core/orchestrator/state/state.ts';
import { linkSettingsOf } from '../../../../services/links/core/declared-links.ts';
import { backupLimits } from '../limits.ts';
import { declaredStoreOf } from './schema.ts';

/** Whether the copies stay in the folder of this orchestrator's leader. */
export function isStoreOnLeader(state: OrchestratorState, startedWithParent: boolean): boolean {
  const declared = declaredStoreOf(state);
  return declared ? !declared.s3 : !startedWithParent && state.upstream === null;
}

export interface CopyAllowance {
  /** Empty for the site's link, which all its nodes share, or else the name of a node. */
  readonly link: string;
  readonly monthlyBytes: number;
}

/** The allowance for a node's default copies to the store. Null if they cross no costly link. */
export function findAllowance(
  state: OrchestratorState,
  node: string,
  site: { readonly hasParent: boolean; readonly monthlyBudget?: number | undefined },
): CopyAllowance | null {
  const within = (link: string, budget: number | undefined) => ({
    link,
    monthlyBytes: budget ? budget / 4 : backupLimits.monthlyAllowanceBytes,
  });
  if (site.hasParent && !isStoreOnLeader(state, true)) return within('', site.monthlyBudget);
  const { link, monthlyBudget } = linkSettingsOf(state, node);
  // A node of the root may be a shop too.
  return !site.hasParent || link === 'metered' || monthlyBudget
    ? within(node, monthlyBudget)
    : null;
}
