/** Backups on a replica: the routes, and the check of schedules. */
import { scheduleProblem } from '../../../adapters/cron/schedule-problem.ts';
import type { ClientRequest, RequestRefusal } from '../../../core/model/requests.ts';
import { type CallNode, callNode } from '../../../io/node-client.ts';
import { dialChild } from '../../../server/orchestrator/dial-child.ts';
import type { ReplicaFeature } from '../../../server/orchestrator/replica-feature.ts';
import { createBackupApi } from '../api/index.ts';
import { policyOf } from '../core/policy.ts';
import { copiesOnReplica } from './copies/replica.ts';

export const backupsOnReplica: ReplicaFeature = {
  create(components) {
    const { clock, core, features } = components;
    const { catalog } = features.get(copiesOnReplica);
    const dialer = { clock, dial: (child: string) => dialChild(components, child) };
    const call: CallNode = (...request) => callNode(dialer, ...request);
    return {
      api: createBackupApi({
        callNode: call,
        catalog,
        isOnline: (child) => core.viewContext(clock.nowMs()).observations.hasSession(child),
        state: () => core.state,
      }),
      refuseRequest: (request) => refuseSchedules(request, clock.nowMs()),
    };
  },
};

function refuseSchedules(request: ClientRequest, nowMs: number): RequestRefusal | null {
  if (request.type !== 'applyService') return null;
  const { snapshot: schedule, verify } = policyOf([request]).schedules;
  const details = Object.entries({ schedule, verify }).flatMap(([field, schedules]) => {
    const fields = { cron: `spec.backup.${field}`, timeZone: 'spec.backup.timeZone' };
    return schedules.flatMap((one) => scheduleProblem(one, nowMs, fields) ?? []);
  });
  return details.length > 0 ? { code: 'invalid_manifest', what: '', details } : null;
}
