/** The requests that authorise each access to an application's data, and record lost copies. */

import { hostAccessOf } from '../../../core/access/host-access.ts';
import type { Permission } from '../../../core/access/permissions.ts';
import { scopeOfVolume } from '../../../core/access/scopes.ts';
import { limits } from '../../../core/base/limits/limits.ts';
import { ok } from '../../../core/base/result.ts';
import {
  notAudited,
  type RequestDefinitions,
} from '../../../core/orchestrator/requests/definition.ts';
import { changeBackupOrders } from '../../../data/core/backup-orders.ts';
import { locateData } from './locate.ts';
import type { JobAction } from './node-calls.ts';

export type BackupRequest = AccessVolumes | NoteCopy;

/** The store lacks the copy that a child has reported, or has it again. */
interface NoteCopy {
  readonly type: 'noteCopy';
  readonly child: string;
  readonly id: string;
  readonly atMs: number;
  readonly isLost: boolean;
}

export interface AccessVolumes {
  readonly type: 'accessVolumes';
  /** An application, a service or a volume. */
  readonly name: string;
  readonly child: string;
  readonly action: JobAction | { readonly type: 'read'; readonly path: string };
}

/** Reading or choosing a program's files gives as much power as running a command in it. */
function touchesFiles(action: AccessVolumes['action']['type']): boolean {
  return action !== 'snapshot' && action !== 'verify' && action !== 'forget';
}

function listPermissions(action: AccessVolumes['action']): Permission[] {
  const permissions: Permission[] = action.type === 'read' ? [] : ['services.write'];
  if (touchesFiles(action.type)) permissions.push('instances.exec');
  // The receiving box can read the whole copy, including the host folders of former members.
  if (action.type === 'restore' && action.allowsOtherSite) permissions.push('host.mounts');
  if (action.type === 'restore' && action.keepsSetuid) permissions.push('host.mounts');
  return permissions;
}

export const BACKUP_REQUESTS: RequestDefinitions<BackupRequest> = {
  noteCopy: {
    since: 2,
    needs: () => [['system.write']],
    audit: notAudited,
    quota: null,
    createsIn: null,
    apply(state, { atMs, child, id, isLost }, changes) {
      changeBackupOrders(state, state.instancesOn(child), changes, () => {
        for (const record of state.volumes.recordsAt(child)) {
          if (record.backup?.stored?.id !== id) continue;
          state.volumes.update(record, { lostCopyAtMs: isLost ? atMs : undefined });
          const message = `the backup store has lost its copy from ${child}`;
          if (isLost) changes.event(`volume/${record.name}`, message, 'warning');
        }
      });
      return ok({ effect: 'changed', name: child });
    },
  },
  accessVolumes: {
    since: 1,
    needs: ({ action, name }) =>
      listPermissions(action).map((permission) => [permission, scopeOfVolume(name)] as const),
    hostUsers: (state, { action, name }) =>
      touchesFiles(action.type)
        ? locateData(state, name).members.flatMap(({ service, spec }) =>
            // An instance may still run an earlier version.
            [spec, ...state.instancesOf(service.key).map((one) => state.specOf(one))].map(
              (one) => ({
                subject: `service ${service.service}`,
                scope: scopeOfVolume(name),
                access: hostAccessOf(one),
                specs: [one],
              }),
            ),
          )
        : [],
    audit: ({ action: { type, ...details }, child, name }) => ({
      action: type,
      subject: `volume/${name}`,
      details: { ...details, node: child },
    }),
    quota: null,
    createsIn: null,
    apply(state, { action: { type }, child, name }, changes) {
      const member = state.children.get(child);
      if (member && (type === 'restore' || type === 'import')) {
        const { hostVolumes = [], volumes } = locateData(state, name).layout;
        member.expectedVolumes = [
          ...new Set([
            ...volumes,
            ...hostVolumes.map((one) => one.name),
            ...(member.expectedVolumes ?? []),
          ]),
        ].slice(0, limits.reportedVolumes);
        changes.event(`volume/${name}`, `${type} requested on ${child}`);
      }
      return ok({ effect: 'changed', name });
    },
  },
};
