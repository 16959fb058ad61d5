/**
 * The problems for which every orchestrator raises an alert without any manifest (ADR 0029).
 *
 *  - alerts/one-per-outage: A problem is identified by its type and its subject, never by a place
 *  or
 *    an instance. The same problem at another site joins the alert that is already firing.
 */

import type { Permission } from '../../../core/access/permissions.ts';
import type { Scope } from '../../../core/access/principal.ts';
import { listNames } from '../../../core/base/list-names.ts';
import { namespaceOf } from '../../../core/base/namespaces.ts';
import type { ActiveAlert, AlertType } from '../../../core/model/views/active-alert.ts';

/** The `level` of a subject that belongs to a cluster below this orchestrator. */
export const BELOW = -1;
/** The source of what this orchestrator has observed itself. */
export const OWN_SOURCE = '';

export interface ProblemSubject {
  readonly type: AlertType;
  readonly name: string;
  /** How many levels above this orchestrator the subject was declared, or `BELOW`. */
  readonly level: number;
}

export interface Problem extends ProblemSubject {
  /** The paths of the clusters that report the problem, sorted, so `OWN_SOURCE` comes first. */
  readonly sources: readonly string[];
  /** The cause at the first source. */
  readonly reason: string;
  readonly sinceMs: number;
}

interface ProblemType extends Pick<ActiveAlert, 'kind' | 'severity'> {
  readonly predicate: string;
  readonly permission: Permission;
}

const machine = { permission: 'system.read' } as const;
const traffic = {
  ...machine,
  severity: 'warning',
  predicate: 'is using up its traffic budget',
} as const;
const cloned = { ...machine, severity: 'critical', predicate: 'runs on two machines' } as const;
const moved = { ...machine, severity: 'warning', predicate: 'runs on other hardware' } as const;
const service = { kind: 'service', permission: 'services.read' } as const;
const backup = { ...service, kind: 'application', severity: 'warning' } as const;

export const PROBLEM_TYPES: Readonly<Record<AlertType, ProblemType>> = {
  ServiceDown: { ...service, severity: 'critical', predicate: 'is failing' },
  UpdateFailed: { ...service, severity: 'warning', predicate: 'failed to update' },
  UpdateUnconfirmed: {
    ...service,
    kind: 'application',
    severity: 'critical',
    predicate: 'has an unconfirmed release',
  },
  TaskFailed: { kind: 'task', permission: 'tasks.read', severity: 'warning', predicate: 'failed' },
  SiteOffline: { ...machine, kind: 'site', severity: 'critical', predicate: 'is offline' },
  NodeOffline: { ...machine, kind: 'node', severity: 'critical', predicate: 'is offline' },
  NodeFault: { ...machine, kind: 'node', severity: 'critical', predicate: 'has a fault' },
  NodeWarning: { ...machine, kind: 'node', severity: 'warning', predicate: 'needs attention' },
  SiteTraffic: { ...traffic, kind: 'site' },
  NodeTraffic: { ...traffic, kind: 'node' },
  DataUnprotected: { ...backup, predicate: 'has unprotected data' },
  DataEmptied: { ...backup, predicate: 'has started with an emptied host folder' },
  BackupOverdue: { ...backup, predicate: 'has an overdue backup' },
  BackupVerifyFailed: { ...backup, predicate: 'failed a backup verification' },
  GitSyncFailed: {
    ...service,
    kind: 'application',
    severity: 'warning',
    predicate: 'cannot be updated from Git',
  },
  CertificateFailed: { ...service, severity: 'warning', predicate: 'needs a new certificate' },
  SiteContested: {
    ...machine,
    kind: 'site',
    severity: 'critical',
    predicate: 'is claimed by a second machine',
  },
  SiteUnmirrored: { ...machine, kind: 'site', severity: 'warning', predicate: 'has no standby' },
  SiteCloned: { ...cloned, kind: 'site' },
  NodeCloned: { ...cloned, kind: 'node' },
  SiteMoved: { ...moved, kind: 'site' },
  NodeMoved: { ...moved, kind: 'node' },
  OrchestratorBackupFailed: {
    ...machine,
    kind: 'orchestrator',
    severity: 'warning',
    predicate: 'was not backed up',
  },
  Declared: { ...machine, kind: 'alert', severity: 'warning', predicate: 'is firing' },
};

export function idOf({ level, name, type }: ProblemSubject): string {
  const origin = level === 0 ? '' : level === BELOW ? ':below' : `:above${level}`;
  return `${type}:${name}${origin}`;
}

/** Whether the subject is a site or a node, whose name is its whole path. */
export function isMachine(type: AlertType): boolean {
  const { kind } = PROBLEM_TYPES[type];
  return kind === 'site' || kind === 'node';
}

/** Whether this orchestrator finds the problem in its own volume records, wherever the data is. */
export function isInVolumeRecords({ level, type }: Omit<ProblemSubject, 'name'>): boolean {
  return level >= 0 && /^(?:Backup|Data)/.test(type);
}

/**
 * Undefined if only a user of all namespaces may see the problem. That includes what a site has
 * declared itself, because its `shop` is another namespace than ours.
 */
export function scopeOfProblem({ level, name, type }: ProblemSubject): Scope | undefined {
  const isNamespaced = PROBLEM_TYPES[type].permission !== 'system.read';
  return isNamespaced && level !== BELOW ? { namespace: namespaceOf(name), level } : undefined;
}

export function activeAlertOf(problem: Problem): ActiveAlert {
  const { level, name, reason, sinceMs, sources, type } = problem;
  const { kind, permission, predicate, severity } = PROBLEM_TYPES[type];
  const sites = kind === 'site' ? [name] : sources.filter((source) => source !== OWN_SOURCE);
  // An orchestrator raises this alert for the whole rollout, not for its own nodes.
  const places =
    type === 'UpdateFailed' ? sites : sources.map((source) => source || 'its own nodes');
  const where = sites.length > 0 && !isMachine(type) ? ` at ${listNames(places)}` : '';
  return {
    id: idOf(problem),
    type,
    severity,
    kind,
    name,
    declaredAt: level === 0 ? 'here' : level === BELOW ? 'below' : 'above',
    namespace: permission === 'system.read' ? null : namespaceOf(name),
    sites,
    summary: `${kind} ${name} ${predicate}${where}`,
    reason,
    sinceMs,
  };
}

export function describeAlert({ reason, summary }: ActiveAlert): string {
  return reason === '' ? summary : `${summary}: ${reason}`;
}
