/**
 * Compares an application with the commit that its source has applied.
 *
 *  - git/rollback-holds: Reverting drift never applies a commit again that has failed or was
 *    rolled back.
 */
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { currentSpecOf } from '../../../services/applications/core/members.ts';
import {
  APPLICATION_KIND,
  hasSameMembers,
  historyOf,
} from '../../../services/applications/core/records.ts';
import { replicasAfter } from '../../../services/reconcile/core/service-requests.ts';
import type { GitSource } from './state.ts';

interface Drift {
  readonly reason: string;
  readonly isRolledBack?: true;
  readonly isRevertible?: boolean;
}

export function findDrift(state: OrchestratorState, { applied, name }: GitSource): Drift | null {
  if (!applied) return null;
  const history = historyOf(state, name);
  const current = history.at(-1);
  if (!current) return { reason: 'the application was deleted', isRevertible: true };
  const changed = `version ${current.version} was applied by ${current.author ?? 'a rollback'}`;
  if (state.resource(APPLICATION_KIND, name)?.createdAtMs !== applied.applicationCreatedAtMs)
    return { reason: changed, isRevertible: true };
  const at = history.findIndex(({ version }) => version === applied.version);
  const own = history[at];
  // The history no longer says whether the commit has worked.
  if (!own) return { reason: changed };
  const isSame = own === current || hasSameMembers(own, current);
  if (isSame && current.outcome !== 'failed') return findScaled(state, name);
  if (own.outcome === 'failed')
    return { reason: `version ${own.version} failed: ${own.reason}`, isRolledBack: true };
  const rollback = history
    .slice(at)
    .findLast((one) => one.cause !== 'apply' && !hasSameMembers(own, one));
  if (!rollback) return { reason: changed, isRevertible: !isSame };
  const reason = `${rollback.author ?? 'a failed update'} rolled back to version ${rollback.sameAs}`;
  return { reason, isRolledBack: true };
}

/** Scaling is the one change to a member that creates no version of its application. */
function findScaled(state: OrchestratorState, application: string): Drift | null {
  const scaled = state
    .servicesOfApplication(application)
    .find((one) => one.scaledBy && one.replicas !== replicasAfter(one, currentSpecOf(one)));
  if (!scaled) return null;
  const reason = `${scaled.key} was scaled to ${scaled.replicas} by ${scaled.scaledBy}`;
  return { reason, isRevertible: true };
}

export function shouldRevert(state: OrchestratorState, source: GitSource): boolean {
  return source.spec.drift === 'revert' && findDrift(state, source)?.isRevertible === true;
}
