/** What the API shows of the users of a self-organising service. */

import { mergeGrids } from '../../../core/capacity/grid.ts';
import { MOVE_FAILURES, type ServiceUsersView } from '../../../core/model/spec/self-organising.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import { nodePath, type ViewContext } from '../../../core/orchestrator/views/views.ts';
import { activeAssignments } from '../../reconcile/core/assignments.ts';
import { isRetryPaused, isUnderWay, latestMoves, retryAtMs } from './arrivals.ts';
import { measuredInstances, positionOfInstance } from './destinations.ts';
import { groupUsers } from './groups.ts';
import type { UserContext } from './user-context.ts';

/** Only the latest user moves are shown, because there can be thousands. */
const MOVES_SHOWN = 100;

/** Builds the view of a service's users. Returns null if the service is not self-organising. */
export function serviceUsersView(
  service: ServiceRecord,
  context: ViewContext,
  users: UserContext,
): ServiceUsersView | null {
  if (!service.specs.get(service.generation)?.selfOrganising) return null;
  const reported = measuredInstances(context.state.instancesOf(service.key), context);
  const latest = latestMoves(service);
  const failures = (service.failedMoves ?? []).filter(
    (one) => isRetryPaused(one, context.nowMs) || latest.get(one.network)?.outcome === 'failed',
  );
  return {
    instances: reported.map(({ instance, report, usage }) => ({
      id: instance.id,
      node: nodePath(instance, report, context),
      copies: usage.copies ?? 1,
      mostCopies: instance.share ?? 1,
      resources: usage.resources,
      overload: usage.overload ?? null,
      isIdle: usage.isIdle ?? false,
    })),
    groups: reported.flatMap(({ instance, usage }) => {
      const position = positionOfInstance(instance, context.observations);
      const slow = usage.users.filter(({ isSlow }) => isSlow);
      const groups = position ? groupUsers(slow, users.positionOf, position) : [];
      return groups.map((group) => ({
        ...group,
        networks: [...group.networks],
        instance: instance.id,
      }));
    }),
    moves: (service.moves ?? []).slice(-MOVES_SHOWN).map((move) => {
      const { outcome, ...shown } = move;
      const isMoving = latest.get(move.network) === move && isUnderWay(move, context);
      return { ...shown, state: outcome ?? (isMoving ? 'moving' : 'unconfirmed') };
    }),
    failedMoves: failures.slice(-MOVES_SHOWN).map((failed) => {
      const { count, isPartial, ...shown } = failed;
      return { ...shown, reason: MOVE_FAILURES[failed.cause], retryAtMs: retryAtMs(failed) };
    }),
    grid: mergeGrids(reported.flatMap(({ grid }) => grid ?? [])),
    siblings: users.siblingsOf(activeAssignments(service)[0]?.id),
  };
}
