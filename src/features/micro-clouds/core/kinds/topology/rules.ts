/** Applies and deletes Topologies in the replicated state. The leader then forms their clusters. */

import { isEqual } from '../../../../../core/base/equal.ts';
import { shortName } from '../../../../../core/base/namespaces.ts';
import { ok, refused } from '../../../../../core/base/result.ts';
import type { Declaration, ResourceRules } from '../../../../../core/kinds/kind.ts';
import { DEFAULT_QUEUE } from '../../../../../core/model/operation-limits.ts';
import type { RequestHandler } from '../../../../../core/orchestrator/requests/request-handler.ts';
import type { RequestResult } from '../../../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../../../core/orchestrator/state/state.ts';
import { formationLimits } from '../../limits.ts';
import { checkNodeQuota } from '../../node-quota.ts';
import { refuseDeclaredNames } from '../../orchestrator/declared-names.ts';
import { refuseForeignVolumes } from '../../orchestrator/foreign-volumes.ts';
import { isOpen } from '../../orchestrator/formation-records.ts';
import { topologyView } from '../../orchestrator/formation-views.ts';
import { Formations } from '../../orchestrator/formations.ts';
import {
  beginOperation,
  type ChangeContext,
  endOperation,
} from '../../orchestrator/topology-operations.ts';
import type { TopologySpec } from '../../topology.ts';

const KIND = 'Topology';

export const topologyRules: ResourceRules<TopologySpec> = {
  view: topologyView,

  quota: (state, { name, spec }) => checkNodeQuota(state, [{ kind: 'Topology', name, spec }]),

  refuseSender: (state, sender, name, spec) =>
    (spec && refuseDeclaredNames(state, sender, name, spec)) ??
    refuseForeignVolumes(state, sender, [{ name, spec }]),

  apply: (state, declaration, atMs, changes) =>
    findRefusal(state, declaration) ?? change({ atMs, changes, state }, declaration),

  delete(state, name, atMs, changes): RequestResult {
    const context = { atMs, changes, state };
    const present = state.resource(KIND, name);
    if (!present) return refused({ code: 'not_found', what: `topology ${name}`, details: [] });
    const last = state.part(Formations).operationOf(name);
    if (last && isOpen(last)) {
      if (last.action === 'dissolve' && !last.isCleanup) return ok({ effect: 'unchanged', name });
      endOperation(context, last, { state: 'FAILED', reason: 'the topology was deleted' });
    }
    beginOperation(context, { action: 'dissolve', topology: name }, present);
    changes.event(`topology/${name}`, 'dissolving: its nodes return to the pool');
    return ok({ effect: 'deleted', name });
  },
};

export const dissolveTopology: RequestHandler<'dissolveTopology'> = (
  state,
  { name, stopsWork },
  changes,
  atMs,
) => {
  const answer = topologyRules.delete(state, name, atMs, changes);
  const operation = state.part(Formations).operationOf(name);
  if (answer.ok && stopsWork && operation?.action === 'dissolve')
    state.part(Formations).putOperation({ ...operation, stopsWork });
  return answer;
};

/**
 * Applies several topologies atomically: if one is refused, none is applied. Each gets its own
 * operation, and these operations succeed or fail together.
 */
export const applyTopologies: RequestHandler<'applyTopologies'> = (
  state,
  { items },
  changes,
  atMs,
) => {
  for (const item of items) {
    const refusal = findRefusal(state, item as Declaration<TopologySpec>);
    if (refusal) return refusal;
  }
  const effects = items.map((item) => {
    const answer = change({ atMs, changes, state }, item as Declaration<TopologySpec>);
    return answer.ok ? answer.value.effect : 'unchanged';
  });
  const formations = state.part(Formations);
  const begun = items.flatMap(({ name }, index) => {
    const operation = effects[index] === 'unchanged' ? undefined : formations.operationOf(name);
    return operation?.state === 'PENDING' ? [operation] : [];
  });
  const together = begun.map(({ id }) => id);
  for (const operation of begun) formations.putOperation({ ...operation, together });
  return ok({ effect: 'changed', name: items.map(({ name }) => name).join(', '), effects });
};

function isSameAsBefore(state: OrchestratorState, { name, spec }: Declaration<TopologySpec>) {
  const present = state.resource(KIND, name);
  const last = state.part(Formations).operationOf(name);
  // If the last operation failed, applying the same topology again counts as a retry.
  const hasFailed = last?.state === 'FAILED';
  const isEnding = last?.action === 'dissolve' && isOpen(last);
  return present !== undefined && isEqual(present.spec, spec) && !hasFailed && !isEnding;
}

/** Returns why the topology cannot be applied, or null if it can. */
function findRefusal(
  state: OrchestratorState,
  declaration: Declaration<TopologySpec>,
): RequestResult | null {
  const { labels, name, spec } = declaration;
  const formations = state.part(Formations);
  const present = state.resource(KIND, name);
  const last = formations.operationOf(name);
  const isSame = isSameAsBefore(state, declaration);
  if (isSame && isEqual(present?.labels, labels)) return null;
  // Nothing else may change the clusters until the open operation has finished.
  if (last && isOpen(last))
    return last.action === 'dissolve'
      ? refuse(
          `operation ${last.id} is deleting ${name}; apply it again when the operation has finished`,
        )
      : refuse(`operation ${last.id} is changing ${name}; wait for it to finish, or delete it`);
  if (!isSame && formations.goals.get(name)?.beforeCanary)
    return refuse(`${name} has pending canaries; promote or revert them first`);
  if (shortName(spec.queue) !== DEFAULT_QUEUE && !state.resource('Queue', spec.queue)) {
    const message = `there is no queue ${spec.queue}`;
    const details = [{ field: 'spec.queue', message }];
    return refused({ code: 'invalid_manifest', what: message, details });
  }
  return present || state.resourcesOf(KIND).length < formationLimits.topologies
    ? null
    : refused({
        code: 'limit_reached',
        what: `an orchestrator can have at most ${formationLimits.topologies} topologies`,
        details: [],
      });
}

function change(context: ChangeContext, declaration: Declaration<TopologySpec>): RequestResult {
  const { atMs, changes, state } = context;
  const { labels, name, spec } = declaration;
  const present = state.resource(KIND, name);
  const isSame = isSameAsBefore(state, declaration);
  const goal = state.part(Formations).goals.get(name);
  const isOrphaned = goal?.orphanedAtMs !== undefined;
  if (isSame && !isOrphaned && isEqual(present?.labels, labels))
    return ok({ effect: 'unchanged', name });
  const createdAtMs = present?.createdAtMs ?? atMs;
  state.putResource({ kind: KIND, name, labels, spec, createdAtMs, updatedAtMs: atMs });
  changes.changedResources.add(`${KIND}/${name}`);
  const effect = present ? 'changed' : 'created';
  changes.event(`topology/${name}`, isOrphaned ? 'owns its clusters again' : effect);
  if (isOrphaned) state.part(Formations).putGoal(name, { ...goal, orphanedAtMs: undefined });
  if (!isSame)
    beginOperation(context, { action: present ? 'change' : 'form', topology: name }, present);
  return ok({ effect, name });
}

function refuse(what: string): RequestResult {
  return refused({ code: 'conflict', what, details: [] });
}
