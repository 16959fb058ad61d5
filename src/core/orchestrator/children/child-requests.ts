/** Applies the requests that concern nodes and clusters. */

import { detachData } from '../../../data/core/removed-children.ts';
import { isBoundToData } from '../../../data/core/shared-folders.ts';
import { spendSerial } from '../../../services/enrolment/core/state.ts';
import { noteCard } from '../../../services/sites/core/card-tokens.ts';
import {
  declaredChildNames,
  describeUndeclaredUse,
  reserveRemovedName,
  reservesAllSiteNames,
} from '../../../services/values/core/reserved-names.ts';
import { returnToSources } from '../../../services/volume-moves/core/last-copy.ts';
import { queueDrainMoves } from '../../../services/volume-moves/core/queue.ts';
import { formatDuration } from '../../base/duration.ts';
import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import { ok } from '../../base/result.ts';
import { isTrustedLabel, TRUSTED_PREFIX } from '../../model/labels.ts';
import { claimsOfChanges, keyOfClaim } from '../../model/messages/label-claims.ts';
import { describeLink, pickLinkSettings } from '../../model/messages/link-settings.ts';
import type { ChildRecord } from '../../model/messages/membership.ts';
import { isForEachPlace } from '../../model/spec/replica-count.ts';
import { describeStateKind } from '../../model/spec/volume.ts';
import { STOP_EVENT } from '../../model/views/views.ts';
import { endKey, revokeMemberKey } from '../access/revocations.ts';
import { type RequestHandler, refuseRequest } from '../requests/request-handler.ts';
import { removeReplica, replicaNamed } from '../state/apply-replicas.ts';
import type { Changes } from '../state/changes.ts';
import type { ChildState } from '../state/records.ts';
import type { OrchestratorState } from '../state/state.ts';
import { admit, findToken, presentsEndedKey, storeToken, timeForToken } from './admission.ts';
import { addChild, renewChild, subjectOf } from './children.ts';
import { confirmLabels } from './confirmed-labels.ts';
import { changeLabels } from './node-labels.ts';

export const registerChild: RequestHandler<'registerChild'> = (state, request, changes, atMs) => {
  const member = state.children.get(request.name);
  const replica = replicaNamed(state, request.name);
  if (replica && replica.publicKeyFingerprint !== request.publicKeyFingerprint)
    return refuseRequest('name_taken', request.name);
  const presented = findToken(state, request);
  const nowMs = timeForToken(state, presented, atMs);
  const admission = admit({ ...request, nowMs }, presented, member?.record);
  if (!admission.ok) return refuseRequest(admission.error, request.name);
  if (presentsEndedKey(state, request)) return refuseRequest('key_revoked', request.name);
  if (!member && admission.value.token.name === undefined) {
    const reservation = findReservation(state, request);
    if (reservation !== null) return refuseRequest('name_reserved', reservation);
  }
  if (!member && state.children.size >= limits.children)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.children} nodes and sites`,
    );
  storeToken(state, admission.value.token);
  const former = member?.record;
  if (member) renewChild(state, member, admission.value.child, changes);
  else addChild(state, admission.value.child, changes);
  noteCard(state, request.name, former);
  return ok({ effect: member ? 'unchanged' : 'created', name: request.name });
};

/** Why the child needs a token for its name (values/names-need-tokens), or null if it does not. */
function findReservation(
  state: OrchestratorState,
  { kind, name }: Pick<ChildRecord, 'kind' | 'name'>,
): string | null {
  if (kind === 'cluster' && reservesAllSiteNames(state))
    return `${name} would be a site of the region ${state.name}`;
  // A node gets no site's values, but it would keep the declared site from joining.
  const isOwnNode = kind === 'node' && name === state.name;
  if (!isOwnNode && declaredChildNames(state).has(name)) return `${name} is declared as a site`;
  return kind === 'cluster' ? describeUndeclaredUse(state, name) : null;
}

export const cordonChild: RequestHandler<'cordonChild'> = (state, { child, cordoned }, changes) => {
  const member = state.children.get(child);
  if (!member) return refuseRequest('not_found', `node or site ${child}`);
  if (member.cordoned === cordoned) return ok({ effect: 'unchanged', name: child });
  member.cordoned = cordoned;
  if (!cordoned) member.draining = false;
  changes.changedChildren.add(child);
  changes.event(subjectOf(member), cordoned ? 'cordoned' : 'uncordoned');
  return ok({ effect: 'changed', name: child });
};

export const setReportInterval: RequestHandler<'setReportInterval'> = (
  state,
  { child, intervalMs },
  changes,
) => {
  const member = state.children.get(child);
  if (!member) return refuseRequest('not_found', `node or site ${child}`);
  if ((member.reportIntervalMs ?? null) === intervalMs)
    return ok({ effect: 'unchanged', name: child });
  member.reportIntervalMs = intervalMs ?? undefined;
  changes.changedChildren.add(child);
  const interval = intervalMs === null ? 'the default' : formatDuration(intervalMs);
  changes.event(subjectOf(member), `report interval set to ${interval}`);
  return ok({ effect: 'changed', name: child });
};

export const setNodeLink: RequestHandler<'setNodeLink'> = (state, { child, settings }, changes) => {
  const member = state.children.get(child);
  if (member?.record.kind !== 'node') return refuseRequest('not_found', `node ${child}`);
  const link = pickLinkSettings(settings);
  if (isEqual(link, member.link)) return ok({ effect: 'unchanged', name: child });
  member.link = link;
  changes.changedChildren.add(child);
  changes.event(subjectOf(member), `link set to ${describeLink(settings)}`);
  return ok({ effect: 'changed', name: child });
};

export const drainChild: RequestHandler<'drainChild'> = (state, request, changes, atMs) => {
  const { child, draining, movesVolumes } = request;
  const member = state.children.get(child);
  if (!member) return refuseRequest('not_found', `node or site ${child}`);
  if (movesVolumes && (!draining || member.record.kind !== 'node'))
    return refuseRequest('invalid_request', 'only the drain of a node can move volumes');
  if (movesVolumes) queueDrainMoves(state, child, changes, atMs);
  else if (member.draining === draining) return ok({ effect: 'unchanged', name: child });
  member.draining = draining;
  member.drainedBy = changes.actor;
  if (draining) member.cordoned = true;
  changes.changedChildren.add(child);
  for (const instance of state.instancesOn(child)) {
    changes.changedServices.add(instance.service);
    const spec = state.specOf(instance);
    if (draining && !movesVolumes && isBoundToData(state, instance) && !isForEachPlace(spec))
      changes.event(
        `instance/${instance.id}`,
        `not moved: ${child} has its ${describeStateKind(spec)}`,
        'warning',
      );
  }
  changes.event(
    subjectOf(member),
    draining ? 'draining: its instances move elsewhere' : 'drain cancelled',
  );
  return ok({ effect: 'changed', name: child });
};

export const labelNode: RequestHandler<'labelNode'> = (state, request, changes) => {
  const { confirm = [], labels, node, withdraw } = request;
  const member = state.children.get(node);
  if (!member) return refuseRequest('not_found', `node ${node}`);
  if (member.record.kind === 'cluster' && !Object.keys(labels).every(isTrustedLabel))
    return refuseRequest(
      'invalid_request',
      `site labels must begin with ${TRUSTED_PREFIX}; set other labels on its nodes`,
    );
  const changed = { ...member.labels, ...labels };
  if (Object.keys(changed).length > limits.labels)
    return refuseRequest(
      'limit_reached',
      `at most ${limits.labels} labels of ${node} can be changed`,
    );
  const before = member.confirmedLabels;
  // The labels that were set for a node take precedence over its claims, confirmed or not.
  const own = confirm.filter((claim) => !Object.hasOwn(changed, keyOfClaim(claim)));
  if (!confirmLabels(member, [...own, ...claimsOfChanges(labels)], changes, withdraw))
    return refuseRequest(
      'limit_reached',
      `${node} can have at most ${limits.confirmedLabels} confirmed labels`,
    );
  const isRelabelled = !isEqual(changed, member.labels ?? (request.confirm && {}));
  if (isRelabelled) changeLabels(member, changed, changes);
  else if (member.confirmedLabels === before) return ok({ effect: 'unchanged', name: node });
  else changes.event(subjectOf(member), 'labels confirmed');
  return ok({ effect: 'changed', name: node });
};

export const removeChild: RequestHandler<'removeChild'> = (state, request, changes) => {
  const { child } = request;
  const member = state.children.get(child);
  const replicaKey = replicaNamed(state, child);
  const replica = removeReplica(state, child, changes);
  if (replica !== null && !replica.ok) return replica;
  if (replicaKey) endKey(state, replicaKey);
  // After `removeFormerKey`, only the volumes of a node are left.
  if (!member && !state.volumes.hasAnyAt(child))
    return replica ?? refuseRequest('not_found', `node or site ${child}`);
  if (member) endMembership(state, member, changes);
  returnToSources(state, child, changes);
  detachData(state, request, changes);
  const isSite = member?.record.kind === 'cluster' && !member.record.isRevoked;
  const site = isSite ? { name: child, isRevoked: false } : undefined;
  if (member) revokeMemberKey(state, member.record, site);
  spendSerial(state, child);
  return ok({ effect: 'deleted', name: child });
};

/**
 * Removes the member with this name, so that the node can rejoin with a new key. Services with
 * volumes on the node keep waiting for it.
 */
export function removeFormerKey(state: OrchestratorState, child: string, changes: Changes): void {
  const member = state.children.get(child);
  const replica = removeReplica(state, child, changes);
  if (member && replica?.ok !== false) endMembership(state, member, changes);
}

function endMembership(state: OrchestratorState, member: ChildState, changes: Changes): void {
  const child = member.record.name;
  for (const instance of state.instancesOn(child)) {
    // The instance may still run on that child, so its id is not reused: a successor replaces it.
    state.assign(instance, null);
    if (instance.leaving === null)
      changes.event(`instance/${instance.id}`, `${STOP_EVENT}${child} was removed`);
    instance.leaving ??= 'replaced';
    changes.changedInstances.add(instance.id);
    changes.changedServices.add(instance.service);
  }
  changes.event(subjectOf(member), 'removed');
  state.removeChild(child);
  if (member.record.kind === 'cluster') reserveRemovedName(state, member.record);
  changes.reassignedChildren.add(child);
  if (member.record.kind === 'node' && state.replicas.size > 1) advanceNodeVersions(state, changes);
}

/**
 * A replica that has missed the removal of a node would send the other nodes its ticket again. With
 * a new version, they can no longer open a session there (orchestrator/never-send-older).
 */
function advanceNodeVersions(state: OrchestratorState, changes: Changes): void {
  for (const [name, member] of state.children) {
    if (member.record.kind !== 'node' || state.instancesOn(name).length === 0) continue;
    member.version += 1;
    changes.reassignedChildren.add(name);
  }
}

/**
 * Starts or renews the lease of a restart. The state does not store it: each replica measures the
 * lease with its own clock. A replica without a node is not a child, and needs no lease.
 */
export const expectRestart: RequestHandler<'expectRestart'> = (state, { child }, changes) => {
  if (state.children.has(child)) changes.restartingChild = child;
  return ok({ effect: 'unchanged', name: child });
};
