/** What needs the attention of an operator, worst first. */

import { computed } from '@preact/signals';
import type { NodeList } from '../../../../src/api/schemas.ts';
import { scopeOfName } from '../../../../src/core/access/scopes.ts';
import { formatChildState } from '../../../../src/core/model/child-state.ts';
import { describeCondition, problemsIn, ruleOf } from '../../../../src/core/model/conditions.ts';
import type { ActiveAlert } from '../../../../src/core/model/views/active-alert.ts';
import type { ChildView, ServiceView } from '../../../../src/core/model/views/views.ts';
import type { OrchestratorBackupStatus } from '../../../../src/features/recovery/core/schema.ts';
import type { ApplicationView } from '../../../../src/services/applications/core/view-schema.ts';
import type { SiteView } from '../../../../src/services/sites/core/schema.ts';
import { usePolling } from '../../api/use-polling.ts';
import {
  childCondition,
  type HealthCondition,
  type HealthLevel,
  isProblem,
  serviceCondition,
  severityOf,
} from '../../state/health.ts';
import { applications, children, chosen, status } from '../../state/live.ts';
import { isChosen } from '../../state/namespace.ts';
import { clusterHref, findSite, nodeHref, offlineSiteOf, sites } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { isCoveredByApplication } from '../applications/failed-updates.ts';
import { rolloutHref } from '../rollouts/rollouts.ts';
import { isUnplaced } from '../services/unplaced.ts';
import { SITE_STATES } from '../sites/site-filter.ts';

export interface OpenProblem {
  /** What has the problem, such as `service/pos`. Each subject is listed once. */
  readonly subject: string;
  readonly health: HealthLevel;
  readonly title: string;
  readonly detail: string;
  readonly href: string;
}

const ALERTS_MS = 5_000;
const SITES_NAMED = 8;

/** The problems that follow from the watch, which shows them before their alerts fire. */
const watchedProblems = computed((): OpenProblem[] => {
  const unplaced = new Set(chosen.instances.value.filter(isUnplaced).map(({ service }) => service));
  return [
    ...parentProblem(),
    ...offlineProblem(),
    ...chosen.services.value.flatMap((one) => serviceProblem(one, unplaced.has(one.name))),
    ...applications.value.flatMap(applicationProblem),
    ...children.value.flatMap(childProblem),
    ...sites.value.flatMap(siteProblem),
  ];
});

/**
 * Returns the problems that the orchestrator knows without querying any site, and the alerts that
 * are firing. A page that has queried the sites for their nodes can pass those too.
 */
export function useProblems(nodes?: NodeList): OpenProblem[] {
  const alerts = usePolling<{ items: ActiveAlert[] }>('/v1/active-alerts', ALERTS_MS).value?.items;
  const backupPath = may('system.read') ? '/v1/backup' : null;
  const backup = usePolling<OrchestratorBackupStatus>(backupPath, ALERTS_MS).value;
  const bySubject = new Map<string, OpenProblem>();
  for (const problem of [
    ...watchedProblems.value,
    ...(nodes ? nodeProblems(nodes) : []),
    ...(backup ? backupProblem(backup) : []),
    ...(alerts ?? []).flatMap(alertProblem),
  ])
    if (!bySubject.has(problem.subject)) bySubject.set(problem.subject, problem);
  return [...bySubject.values()].sort((a, b) => severityOf(b.health) - severityOf(a.health));
}

function backupProblem({ name, protection }: OrchestratorBackupStatus): OpenProblem[] {
  const { isRequired, problem: detail } = protection;
  if (!isRequired || detail === null) return [];
  const [subject, title] = [`orchestrator/${name}`, `Orchestrator ${name} is unprotected`];
  return [{ subject, health: 'warning', title, detail, href: href('events') }];
}

function parentProblem(): OpenProblem[] {
  const parent = status.value?.parent;
  if (parent?.connected !== false) return [];
  const title = 'The parent is not connected';
  return [
    { subject: 'parent', health: 'warning', title, detail: parent.problem, href: href('events') },
  ];
}

/**
 * All offline sites are one problem, so that an outage of many does not hide the other problems.
 */
function offlineProblem(): OpenProblem[] {
  const names = sites.value.filter(({ state }) => state === 'offline').map(({ name }) => name);
  const [first] = names;
  if (first === undefined) return [];
  const more = names.length > SITES_NAMED ? ` and ${names.length - SITES_NAMED} more` : '';
  const isOne = names.length === 1;
  return [
    {
      subject: 'sites/offline',
      health: 'bad',
      title: isOne ? `Site ${first} is offline` : `${names.length} sites are offline`,
      detail: isOne
        ? findSite(first)?.reason || 'See its last known state.'
        : names.slice(0, SITES_NAMED).join(', ') + more,
      href: isOne ? href('sites', first) : `${href('sites')}?state=offline`,
    },
  ];
}

function siteProblem({ health, name, reason: detail }: SiteView): OpenProblem | [] {
  if (health !== 'failed' && health !== 'degraded') return [];
  const title = `Site ${name} ${health === 'failed' ? 'has failed' : 'is degraded'}`;
  return {
    subject: `site/${name}`,
    health: SITE_STATES[health].health,
    title,
    detail,
    href: href('sites', name),
  };
}

function serviceProblem(service: ServiceView, hasUnplaced: boolean): OpenProblem | [] {
  const { application, awaits, name, phase, reason, running, wanted, failedUpdate } = service;
  const problem = (health: HealthLevel, title: string, detail = reason): OpenProblem => ({
    subject: `service/${name}`,
    health,
    title,
    detail,
    href: href('services', name),
  });
  const { health } = serviceCondition(service);
  if (phase === 'FAILED') return problem(health, `Service ${name} is down`);
  if (hasUnplaced)
    return problem(
      'warning',
      `Service ${name} ${running > 0 ? 'has instances that are' : 'is'} not placed`,
    );
  if (phase === 'DEGRADED')
    return problem(
      health,
      `Service ${name} is degraded${running < wanted ? `, ${running} of ${wanted} ready` : ''}`,
    );
  if (isProblem(health)) return problem(health, `Service ${name} is not running`);
  if (awaits) {
    const target = application ?? name;
    const waiting = problem('warning', `The rollout of ${target} is waiting for you`, awaits);
    return {
      ...waiting,
      subject: `rollout/${target}`,
      href: rolloutHref(application ? 'Application' : 'Service', target),
    };
  }
  if (failedUpdate === null || isCoveredByApplication(name, applications.value)) return [];
  return problem('warning', `The update of service ${name} was rolled back`, failedUpdate.reason);
}

/** The members of an application roll back together, so that is one problem. */
function applicationProblem({ failedUpdate, name }: ApplicationView): OpenProblem | [] {
  if (failedUpdate === null || !isChosen(scopeOfName(name))) return [];
  return {
    subject: `application/${name}`,
    health: 'warning',
    title: `The update of application ${name} was rolled back`,
    detail: failedUpdate.reason,
    href: href('applications', name),
  };
}

function nodeProblems({ items, unanswered }: NodeList): OpenProblem[] {
  const ready = new Set(
    children.value.flatMap(({ name, state }) => (state === 'ready' ? name : [])),
  );
  return [
    ...items.filter(({ name }) => !offlineSiteOf(name)).flatMap(childProblem),
    ...unanswered
      .filter(({ cluster }) => findSite(cluster)?.state !== 'offline')
      .filter(({ cluster }) => ready.has(cluster) || cluster.includes('/'))
      .map(({ cluster, reason }) => ({
        subject: `site/${cluster}`,
        health: 'warning' as const,
        title: `Site ${cluster} is not responding`,
        detail: reason,
        href: clusterHref(cluster),
      })),
  ];
}

function childProblem(child: ChildView): OpenProblem | [] {
  const { kind, name, state, summary } = child;
  const { health } = childCondition(child);
  if (!isProblem(health) || findSite(name)?.state === 'offline') return [];
  const isRegion = () => sites.value.some((site) => site.name.startsWith(`${name}/`));
  const noun = kind === 'node' ? 'Node' : isRegion() ? 'Region' : 'Site';
  const [worst] = state === 'ready' ? problemsIn(summary) : [];
  const [what, detail] = worst
    ? [`reports: ${ruleOf(worst).label}`, describeCondition(worst, kind)]
    : [
        state === 'expected' ? 'has not reconnected yet' : `is ${formatChildState(state)}`,
        'It is not connected to its orchestrator.',
      ];
  return {
    subject: `${noun.toLowerCase()}/${name}`,
    health,
    title: `${noun} ${name} ${what}`,
    detail,
    href: kind === 'node' ? nodeHref(name) : clusterHref(name),
  };
}

function alertProblem(alert: ActiveAlert): OpenProblem | [] {
  const { id, type, kind, name, declaredAt } = alert;
  if (!isAlertChosen(alert) || (type === 'SiteOffline' && findSite(name))) return [];
  // An alert has the same subject as the problem that the watch shows for it, if there is one.
  const isTraffic = type === 'SiteTraffic' || type === 'NodeTraffic';
  const isWatched =
    !isTraffic &&
    kind !== 'application' &&
    (kind === 'node' || (type !== 'Declared' && declaredAt !== 'below'));
  const isOwnUpdate = type === 'UpdateFailed' && declaredAt === 'here';
  if (isOwnUpdate && isCoveredByApplication(name, applications.value)) return [];
  return {
    subject: isWatched ? `${kind}/${name}` : id,
    health: alertCondition(alert).health,
    title: alertTitle(alert),
    detail: alert.reason,
    href: alertHref(alert),
  };
}

export function isAlertChosen({ namespace }: ActiveAlert): boolean {
  return namespace === null || isChosen({ namespace, level: 0 });
}

export function alertCondition({ severity }: ActiveAlert): HealthCondition {
  return { health: severity === 'critical' ? 'bad' : 'warning', label: severity };
}

export function alertTitle({ summary }: ActiveAlert): string {
  return summary.charAt(0).toUpperCase() + summary.slice(1);
}

export function alertHref({ kind, name, declaredAt, sites: [site] }: ActiveAlert): string {
  if (kind === 'node') return nodeHref(name);
  if (kind === 'site') return clusterHref(name);
  if (declaredAt === 'below' && site !== undefined) return clusterHref(site);
  if (kind === 'application') return href('volumes');
  return kind === 'alert' || kind === 'orchestrator' ? href('events') : href(`${kind}s`, name);
}
