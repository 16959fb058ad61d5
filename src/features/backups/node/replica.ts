/** Backups on a replica: the routes, automatic restores, and the check of schedules. */

import { scheduleProblem } from '../../../adapters/cron/schedule-problem.ts';
import { abortAfter } from '../../../async/sleep.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { listNames } from '../../../core/base/list-names.ts';
import type { ErrorDetail } from '../../../core/model/errors.ts';
import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import type { ServiceSpec } from '../../../core/model/spec/service.ts';
import { readPatch, withPatch } from '../../../core/model/spec/site-table-schema.ts';
import { policyOf, readBackupOrder } from '../../../data/core/backup-settings.ts';
import { type CallNode, callNode } from '../../../io/node-client.ts';
import { dialChild } from '../../../server/orchestrator/dial-child.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { createBackupApi } from '../api/index.ts';
import type { VolumeRelayComponents } from '../api/volume-relay.ts';
import { LIST_COPIES_MS } from '../core/copies/messages.ts';
import type { CopyCatalog } from '../ports/snapshot-copies.ts';
import { AutomaticRestores } from './automatic-restores.ts';
import { copiesOnReplica } from './copies/replica.ts';

export const backupsOnReplica: ReplicaFeature = {
  create(components) {
    const { clock, core, driver, features } = components;
    const { catalog } = features.get(copiesOnReplica);
    const dialer = { clock, dial: (child: string) => dialChild(components, child) };
    const call: CallNode = (...request) => callNode(dialer, ...request);
    const relay: VolumeRelayComponents = {
      callNode: call,
      catalog,
      isOnline: (child) => core.viewContext(clock.nowMs()).observations.hasSession(child),
      state: () => core.state,
    };
    const restores = new AutomaticRestores({
      ...relay,
      clock,
      driver,
      isOnline: (child) => core.isServing && relay.isOnline(child),
    });
    const catalogForUsers: CopyCatalog = {
      grant: (grant) => catalog.grant(grant),
      list: (name, signal) =>
        abortAfter(clock, LIST_COPIES_MS, signal, (limited) => catalog.list(name, limited)),
    };
    return {
      api: createBackupApi({ ...relay, catalog: catalogForUsers }),
      start: async () => restores.start(),
      stop: async () => restores.stop(),
      refuseRequest: (request) => refuseSchedules(request, clock.nowMs()),
    };
  },
};

/**
 * A per-site project is refused only if no site has valid schedules. Otherwise, the nodes of the
 * other sites report their data as unprotected.
 */
export function refuseSchedules(request: ClientRequest, nowMs: number): RequestRefusal | null {
  if (request.type !== 'applyService') return null;
  const { name: owner, spec: base } = request;
  const details = findProblems(owner, base, nowMs);
  if (details.length === 0) return null;
  const ofSites: ErrorDetail[] = [];
  for (const { patch: text, paths } of base.sitePatches ?? []) {
    const patch = readPatch(text);
    if (patch.isExcluded || patch.problem !== undefined) continue;
    const problems = findProblems(owner, withPatch(base, patch), nowMs);
    if (problems.length === 0) return null;
    const sites = paths.filter(Boolean);
    const where = sites.length > 0 ? ` (at ${listNames(sites)})` : '';
    ofSites.push(...problems.map((one) => ({ ...one, message: one.message + where })));
  }
  const all = ofSites.length > 0 ? ofSites : details;
  return { code: 'invalid_manifest', what: '', details: all.slice(0, limits.errorDetails) };
}

function findProblems(owner: string, spec: ServiceSpec, nowMs: number): ErrorDetail[] {
  const { snapshot: schedule, verify } = policyOf([readBackupOrder([{ owner, spec }])]).schedules;
  return Object.entries({ schedule, verify }).flatMap(([field, schedules]) => {
    const fields = { cron: `spec.backup.${field}`, timeZone: 'spec.backup.timeZone' };
    return schedules.flatMap((one) => scheduleProblem(one, nowMs, fields) ?? []);
  });
}
