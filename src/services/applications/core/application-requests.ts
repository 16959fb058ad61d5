/** Applies, rolls back and deletes the applications that this orchestrator declares. */

import { isEqual } from '../../../core/base/equal.ts';
import { ok, refused } from '../../../core/base/result.ts';
import type { ApplyApplication, ReleaseChoice } from '../../../core/model/application-requests.ts';
import {
  type RequestHandler,
  refuseRequest,
} from '../../../core/orchestrator/requests/request-handler.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { declareBackups, readDeclaration } from '../../../data/core/backup-orders.ts';
import type { HistoryEntry } from '../../../releases/core/history.ts';
import { nextNumberIn } from '../../../releases/core/history.ts';
import { addEntry } from '../../../releases/core/revisions.ts';
import { chooseRollback } from '../../../releases/core/rollback-targets.ts';
import { endSiteRollbacks, rollBackAtSite } from '../../../releases/core/rollbacks.ts';
import { deleteService } from '../../reconcile/core/service-requests.ts';
import { checkMembers } from './check-members.ts';
import { isServiceMember } from './member-requests.ts';
import {
  APPLICATION_KIND,
  hasSameMembers,
  historyOf,
  removeHistory,
  storeHistory,
  writeMember,
} from './records.ts';
import { restoreMembers } from './restored-members.ts';
import { withoutStalePatches } from './site-conversions.ts';
import { isOfParent } from './site-history.ts';
import { ApplicationUpdate } from './store-members.ts';

export const applyApplication: RequestHandler<'applyApplication'> = (
  state,
  request,
  changes,
  atMs,
) => {
  const { commit, members, name } = request;
  const result = storeVersion(state, request, { cause: 'apply', commit, atMs }, changes);
  const orders = readDeclaration(members.filter(isServiceMember));
  declareBackups(state, state.servicesOfApplication(name), orders, changes);
  return result;
};

export const rollbackApplication: RequestHandler<'rollbackApplication'> = (
  state,
  request,
  changes,
  atMs,
) => {
  const { name, to } = request;
  const record = state.resource(APPLICATION_KIND, name);
  if (!record) return refuseRequest('not_found', `application ${name}`);
  const subject = `application/${name}`;
  if (isOfParent(name)) return rollBackAtSite(state, subject, to, changes, atMs);
  const chosen = chooseRollback(state, subject, to);
  if (!chosen.ok) return chosen;
  const target = chosen.value;
  if (!target) return endSiteRollbacks(state, subject, to, changes);
  const members = restoreMembers(state, target);
  const [{ labels }, { isSpread, project }] = [record, target];
  const restored = { type: 'applyApplication', name, labels, isSpread, members, project } as const;
  const refusal = checkMembers(state, name, members, { isRollback: true });
  if (refusal) return refused(refusal);
  const origin = {
    cause: 'rollback',
    sameAs: target.version,
    commit: target.commit,
    atMs,
  } as const;
  const result = storeVersion(state, restored, origin, changes);
  for (const service of state.servicesOfApplication(name)) service.promoted = service.generation;
  return result;
};

function storeVersion(
  state: OrchestratorState,
  wanted: ApplyApplication,
  {
    atMs,
    ...origin
  }: Pick<HistoryEntry, 'cause' | 'commit' | 'sameAs'> & { readonly atMs: number },
  changes: Changes,
): RequestResult {
  const request = withoutStalePatches(state, wanted);
  const { isSpread, labels, name: key, project } = request;
  const history = historyOf(state, key);
  const current = history.at(-1);
  const createdAtMs = state.resource(APPLICATION_KIND, key)?.createdAtMs ?? atMs;
  const update = new ApplicationUpdate(state, request, atMs, changes);
  update.storeContents();
  update.storePrograms();
  const members = request.members.map(writeMember);
  const contents = { isSpread, members, project };
  if (current && !origin.sameAs && update.changed.size === 0 && hasSameMembers(current, contents)) {
    const hasSameLabels = isEqual(state.resource(APPLICATION_KIND, key)?.labels, labels);
    const commit = current.commit ?? origin.commit;
    // Applying the version that a failure has restored is the user's own choice now.
    const reason = current.cause === 'failure' ? undefined : current.reason;
    const versions = history.with(-1, { ...current, ...(project && contents), commit, reason });
    if (!hasSameLabels || current.cause === 'failure' || project || commit !== current.commit)
      storeHistory(state, { key, labels, versions, atMs }, changes);
    const application = { version: current.version, createdAtMs };
    return ok({ effect: hasSameLabels ? 'unchanged' : 'changed', name: key, application });
  }
  const version = origin.sameAs ?? nextNumberIn(history);
  const subject = `application/${key}`;
  storeHistory(state, { key, labels, versions: history, atMs }, changes);
  addEntry(state, subject, { ...origin, ...contents, version, createdAtMs: atMs }, changes);
  const change = origin.sameAs ? 'rolling back to' : 'changed:';
  changes.event(subject, current ? `${change} version ${version}` : 'created');
  const application = { version, createdAtMs };
  return ok({ effect: current ? 'changed' : 'created', name: key, application });
}

export const deleteApplication: RequestHandler<'deleteApplication'> = (
  state,
  { name },
  changes,
  atMs,
) => {
  if (isOfParent(name) || !state.resource(APPLICATION_KIND, name))
    return refuseRequest('not_found', `application ${name}`);
  const refusal = checkMembers(state, name, []);
  if (refusal) return refused(refusal);
  for (const { key } of state.servicesOfApplication(name))
    deleteService(state, { type: 'deleteService', name: key }, changes, atMs);
  new ApplicationUpdate(state, { name, members: [] }, atMs, changes).storePrograms();
  removeHistory(state, name, changes);
  changes.event(`application/${name}`, 'is being deleted');
  return ok({ effect: 'deleted', name });
};

/** The entry whose members a rollback would restore, if any. */
export function findRollbackVersion(
  state: OrchestratorState,
  { name, to }: { readonly name: string; readonly to?: ReleaseChoice | undefined },
): HistoryEntry | undefined {
  const chosen = chooseRollback(state, `application/${name}`, to);
  return (chosen.ok && chosen.value) || undefined;
}
