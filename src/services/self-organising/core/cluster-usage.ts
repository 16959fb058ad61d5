/**
 * What a cluster reports about a self-organising service of its parent: where its copies are, and
 * the users that it cannot serve better itself.
 */
import { limits } from '../../../core/base/limits/limits.ts';
import { mergeGrids } from '../../../core/capacity/grid.ts';
import {
  DEPARTURES,
  type HandoverOrder,
  type HandoverReport,
} from '../../../core/model/messages/handover.ts';
import type { InstanceUsage, ResourceUse } from '../../../core/model/spec/self-organising.ts';
import type { ServiceRecord } from '../../../core/orchestrator/state/records.ts';
import type { ViewContext } from '../../../core/orchestrator/views/views.ts';
import { destinationsInGrid, destinationsOf, measuredInstances } from './destinations.ts';
import type { UserContext } from './user-context.ts';

export function clusterUsage(
  service: ServiceRecord,
  assignment: string,
  context: ViewContext,
  users: UserContext,
): InstanceUsage | undefined {
  const { observations, state } = context;
  const copies = state.instancesOfAssignment(assignment);
  const kept = copies.filter(({ leaving }) => leaving === null);
  const ready = measuredInstances(copies, context);
  if (ready.length === 0) return undefined;
  const grids = ready.flatMap(({ grid }) => grid ?? []);
  const destinations = [
    ...kept.flatMap((one) => destinationsOf(one, state.specOf(one), observations)),
    ...destinationsInGrid(users.siblingsOf(assignment)),
  ];
  const moves = (service.moves ?? []).flatMap(({ network, to }) => {
    const destination = destinations.find(({ instance }) => instance === to);
    return destination ? { network, address: destination.address, port: destination.port } : [];
  });
  // Only report an overload if all copies are overloaded. Otherwise, users can move to another copy
  // without the parent's help.
  const overload = ready.every(({ usage }) => usage.overload)
    ? ready[0]?.usage.overload
    : undefined;
  const handover = mergeHandovers(
    users.handoverOf(assignment),
    ready.map(({ usage }) => usage.handover),
  );
  const { allowedCopies = 1 } = service.assignments?.get(assignment) ?? {};
  return {
    users: users
      .unservedOf(service.key, assignment, allowedCopies)
      .slice(0, limits.reportedNetworks),
    resources: meanUse(ready.map(({ usage }) => usage.resources)),
    ...(overload ? { overload } : {}),
    ...(ready.length === kept.length && ready.every(({ usage }) => usage.isIdle)
      ? { isIdle: true }
      : {}),
    copies: kept.filter(({ id }) => state.successorOf(id) === null).length,
    ...(grids.length > 0 ? { grid: mergeGrids(grids) } : {}),
    ...(moves.length > 0 ? { moves: moves.slice(-limits.reportedNetworks) } : {}),
    ...(handover && { handover }),
  };
}

/** Users have arrived if any copy has seen them, and have left only if they have left all. */
function mergeHandovers(
  { expected, leaving }: HandoverOrder,
  reports: readonly (HandoverReport | undefined)[],
): HandoverReport | undefined {
  if (expected.length + leaving.length === 0) return undefined;
  const seen = new Set(reports.flatMap((report) => report?.seen ?? []));
  const copies = reports.map(
    (report) => new Map(report?.leaving.map(({ departure, network }) => [network, departure])),
  );
  return {
    leaving: leaving.flatMap((network) => {
      const all = copies.map((copy) => copy.get(network));
      const departure = DEPARTURES.findLast((one) => all.includes(one));
      return departure && !all.includes(undefined) ? { network, departure } : [];
    }),
    seen: expected.filter((network) => seen.has(network)),
  };
}

function meanUse(uses: readonly ResourceUse[]): ResourceUse {
  const mean = (amounts: readonly number[]) =>
    Math.round(amounts.reduce((sum, one) => sum + one, 0) / amounts.length);
  const gpus = uses.flatMap(({ gpu }) => gpu ?? []);
  return {
    cpu: mean(uses.map(({ cpu }) => cpu)),
    memory: mean(uses.map(({ memory }) => memory)),
    disk: mean(uses.map(({ disk }) => disk)),
    ...(gpus.length > 0 ? { gpu: mean(gpus) } : {}),
  };
}
