/** The requests about backups and restores. A backup holds every secret, so most need an admin. */

import { PERMISSIONS } from '../../../core/access/permissions.ts';
import { must } from '../../../core/base/assert.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok } from '../../../core/base/result.ts';
import { keyIdOf } from '../../../core/model/messages/membership.ts';
import { refuseLastAdministrator } from '../../../core/orchestrator/access/administrators.ts';
import { endToken, passChildrenUp } from '../../../core/orchestrator/access/end-tokens.ts';
import { removeChild } from '../../../core/orchestrator/children/child-requests.ts';
import { addChild, subjectOf } from '../../../core/orchestrator/children/children.ts';
import {
  needsSystemWrite,
  notAudited,
  type RequestDefinitions,
  type RequiredPermission,
} from '../../../core/orchestrator/requests/definition.ts';
import { refuseRequest } from '../../../core/orchestrator/requests/request-handler.ts';
import { replicaNamed } from '../../../core/orchestrator/state/apply-replicas.ts';
import type { Changes, RequestResult } from '../../../core/orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import { noteSuccess } from '../../../releases/core/revisions.ts';
import { versionOf } from '../../../services/rollouts/core/versions.ts';
import { ordersOf } from '../../../services/waves/core/orders.ts';
import { adoptInstances, discardReplaced, type KeptInstance } from './adoption.ts';
import { whyNotKeeper } from './protection.ts';
import type { OrchestratorBackupSettings, UnknownMember } from './schema.ts';
import { type BackupCopy, recoveryOf } from './state.ts';

export interface RestoreAcceptance {
  readonly type: 'acceptRestore';
  readonly members: readonly {
    readonly name: string;
    readonly publicKeyFingerprint: string;
    readonly kept: readonly KeptInstance[];
  }[];
  /** Versions that need no trial, whose failure would bring back the version in the backup. */
  readonly proven: readonly (readonly [service: string, generation: number])[];
  /** The ids of the tokens to revoke again. */
  readonly tokens: readonly string[];
  /** Stored, because accepted sites replace their copy of the revocations. */
  readonly removals: readonly (readonly [key: string, site: string])[];
}

export interface BackupRun {
  readonly type: 'recordBackupRun';
  readonly problem: string | null;
  readonly planStamps?: readonly string[];
  readonly copies?: readonly BackupCopy[];
}

export type RecoveryRequest =
  | { readonly type: 'configureBackup'; readonly settings: OrchestratorBackupSettings }
  /** Changes nothing but the audit trail. `stored` is null for a new backup. */
  | { readonly type: 'downloadBackup'; readonly stored: { readonly site: string } | null }
  | BackupRun
  | { readonly type: 'admitUnknownMember'; readonly member: UnknownMember }
  | RestoreAcceptance;

const forAdmins = {
  since: 1,
  needs: () => PERMISSIONS.map((permission): RequiredPermission => [permission]),
  quota: null,
  createsIn: null,
};

export const RECOVERY_REQUESTS: RequestDefinitions<RecoveryRequest> = {
  configureBackup: {
    ...forAdmins,
    audit: ({ settings: { recipient, schedule } }) => ({
      action: 'configure',
      subject: 'orchestrator/backup',
      details: { recipient, ...schedule, ...(schedule?.to && { to: schedule.to.join() }) },
    }),
    apply(state, { settings }, changes) {
      for (const name of settings.schedule?.to ?? []) {
        const problem = whyNotKeeper(state, name);
        if (problem !== null) return refuseRequest('invalid_request', problem);
      }
      const recovery = recoveryOf(state);
      const before = recovery.settings?.recipient ?? settings.recipient;
      if (before !== settings.recipient)
        changes.event('orchestrator', 'new backups open with another recovery key', 'warning');
      recovery.settings = settings;
      recovery.lastRun = null;
      return ok({ effect: 'changed', name: state.name });
    },
  },
  downloadBackup: {
    ...forAdmins,
    audit: ({ stored }) => ({
      action: 'download',
      subject: 'orchestrator/backup',
      details: { ...stored },
    }),
    apply: (state, { stored }) =>
      stored || recoveryOf(state).settings
        ? ok({ effect: 'created', name: state.name })
        : refuseRequest('conflict', `${state.name} has no recovery key; run tendril backup setup`),
  },
  recordBackupRun: {
    ...forAdmins,
    needs: needsSystemWrite,
    audit: notAudited,
    apply(state, { copies, planStamps, problem }, changes, atMs) {
      const recovery = recoveryOf(state);
      if (copies?.length) recovery.lastStoredAtMs = Math.max(...copies.map((one) => one.atMs));
      if (problem !== null && problem !== recovery.lastRun?.problem)
        changes.event('orchestrator', `the scheduled backup failed: ${problem}`, 'warning');
      recovery.lastRun = { atMs, problem };
      recovery.planStamps = planStamps;
      recovery.copies = copies;
      return ok({ effect: 'changed', name: state.name });
    },
  },
  admitUnknownMember: {
    ...forAdmins,
    audit: ({ member }) => ({
      action: 'admit',
      subject: `node/${member.name}`,
      details: { key: keyIdOf(member) },
    }),
    apply: (state, { member }, changes, atMs) => admitMember(state, member, changes, atMs),
  },
  acceptRestore: {
    ...forAdmins,
    audit: ({ members, tokens }) => [
      ...members.map(({ name }) => ({ action: 'accept-restore', subject: `node/${name}` })),
      ...tokens.map((id) => ({ action: 'revoke', subject: `token/${id}` })),
    ],
    apply: acceptRestore,
  },
};

/** Adds the machine as a held member, in place of a held one with the same name. */
function admitMember(
  state: OrchestratorState,
  member: UnknownMember,
  changes: Changes,
  atMs: number,
): RequestResult {
  const { name } = member;
  const former = state.children.get(name);
  if ((former && !former.record.isHeld) || replicaNamed(state, name))
    return refuseRequest('name_taken', name);
  if (former)
    removeChild(state, { type: 'removeChild', child: name, acceptsLoss: true }, changes, atMs);
  else if (state.children.size >= limits.children)
    return refuseRequest(
      'limit_reached',
      `an orchestrator can have at most ${limits.children} nodes and sites`,
    );
  addChild(state, { ...member, joinedAtMs: atMs, joinedWith: 'restore', isHeld: true }, changes);
  const added = must(state.children.get(name), `child ${name}`);
  added.awaitsVolumeReport = true;
  // As after `site replace`, or the services that need a trusted label would leave the site.
  if (member.kind === 'cluster' && former?.record.kind === 'cluster')
    [added.labels, added.sentSecrets] = [former.labels, former.sentSecrets];
  return ok({ effect: 'created', name });
}

function acceptRestore(
  state: OrchestratorState,
  request: RestoreAcceptance,
  changes: Changes,
  atMs: number,
): RequestResult {
  const { restore } = recoveryOf(state);
  if (!restore || !request.members.every((one) => isStillValid(state, one)))
    return refuseRequest(
      'conflict',
      'the differences have changed; run tendril restore diff again',
    );
  restore.removals = request.removals;
  for (const id of request.tokens) {
    const token = state.tokens.get(id);
    if (!token || refuseLastAdministrator(state, { tokens: new Set([id]) }, atMs)) continue;
    // The descendants that had ended with it are listed themselves. The others were handed over.
    passChildrenUp(state, token);
    endToken(state, token, changes);
  }
  for (const { kept, name } of request.members) {
    const member = must(state.children.get(name), `child ${name}`);
    const { isHeld: _, ...record } = member.record;
    member.record = record;
    adoptInstances(state, member, kept, changes, atMs);
    changes.changedChildren.add(name);
    changes.event(subjectOf(member), 'accepted after the restore');
  }
  discardReplaced(
    state,
    request.members.flatMap(({ kept }) => kept),
    changes,
    atMs,
  );
  for (const [key, generation] of request.proven) {
    const service = state.services.get(key);
    // During waves, sites have been assigned a version that most of them have only staged.
    if (!service || ordersOf(state, service).waves === 'running') continue;
    const version = versionOf(service, generation);
    if (version?.outcome !== 'open') continue;
    version.outcome = 'worked';
    noteSuccess(state, service, changes);
  }
  return ok({ effect: 'changed', name: state.name });
}

/** Another entry may have been committed between the review and its acceptance. */
function isStillValid(
  state: OrchestratorState,
  { kept, name, publicKeyFingerprint }: RestoreAcceptance['members'][number],
): boolean {
  const record = state.children.get(name)?.record;
  if (!record?.isHeld || record.publicKeyFingerprint !== publicKeyFingerprint) return false;
  return kept.every((one) => {
    const service = state.services.get(one.service);
    const assignment = state.assignmentOf(one);
    const isWanted = service?.owner === 'user' || (assignment && !assignment.removal);
    return isWanted && !service?.deleting && service?.specs.has(one.generation);
  });
}
