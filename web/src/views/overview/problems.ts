/** What needs the attention of an operator, worst first. */
import type { NodeList } from '../../../../src/api/schemas.ts';
import type {
  ChildView,
  InstanceView,
  ServiceView,
  StatusView,
} from '../../../../src/core/model/views/views.ts';
import {
  childCondition,
  type HealthLevel,
  isProblem,
  serviceCondition,
  severityOf,
} from '../../state/health.ts';
import { clusterHref, href, nodeHref } from '../../state/router.ts';
import { isUnplaced } from '../services/unplaced.ts';

export interface OpenProblem {
  readonly health: HealthLevel;
  readonly title: string;
  readonly detail: string;
  readonly href: string;
}

interface ProblemSources {
  readonly parent: StatusView['parent'];
  readonly services: readonly ServiceView[];
  readonly instances: readonly InstanceView[];
  readonly clusters: readonly ChildView[];
  readonly nodes: NodeList;
}

export function findProblems(sources: ProblemSources): OpenProblem[] {
  const { parent, services, instances, clusters, nodes } = sources;
  const unplaced = new Set(instances.filter(isUnplaced).map(({ service }) => service));
  const ready = new Set(clusters.filter(({ state }) => state === 'ready').map(({ name }) => name));
  const problems: OpenProblem[] = [
    ...services.flatMap((service) => serviceProblem(service, unplaced.has(service.name))),
    ...[...clusters, ...nodes.items].flatMap(childProblem),
    ...nodes.unanswered
      .filter(({ cluster }) => ready.has(cluster) || cluster.includes('/'))
      .map(({ cluster, reason }) => ({
        health: 'warning' as const,
        title: `Cluster ${cluster} is not responding`,
        detail: reason,
        href: clusterHref(cluster),
      })),
  ];
  if (parent?.connected === false)
    problems.unshift({
      health: 'warning',
      title: 'The parent is not connected',
      detail: parent.problem,
      href: href('events'),
    });
  return problems.sort((a, b) => severityOf(b.health) - severityOf(a.health));
}

function serviceProblem(service: ServiceView, hasUnplaced: boolean): OpenProblem | [] {
  const { name, phase, reason, running, wanted, failedUpdate } = service;
  const { health } = serviceCondition(service);
  const link = href('services', name);
  if (hasUnplaced && phase !== 'FAILED') {
    const title = `Service ${name} ${running > 0 ? 'has instances that are' : 'is'} not placed`;
    return { health: 'warning', title, detail: reason, href: link };
  }
  if (isProblem(health)) {
    const state = running > 0 ? `has ${running} of ${wanted} instances` : 'is not running';
    const title = `Service ${name} ${phase === 'FAILED' ? 'is failing' : state}`;
    return { health, title, detail: reason, href: link };
  }
  if (failedUpdate === null) return [];
  const title = `The update of service ${name} was rolled back`;
  return { health: 'warning', title, detail: failedUpdate.reason, href: link };
}

const NO_CONNECTION = 'It is not connected to its orchestrator.';

function childProblem(child: ChildView): OpenProblem | [] {
  const { kind, name, state } = child;
  const { health } = childCondition(child);
  if (!isProblem(health)) return [];
  const subject = `${kind === 'node' ? 'Node' : 'Cluster'} ${name}`;
  const link = kind === 'node' ? nodeHref(name) : clusterHref(name);
  return state === 'ready'
    ? { health, title: `${subject} has a full disk`, detail: 'Free some disk space.', href: link }
    : { health, title: `${subject} is ${state}`, detail: NO_CONNECTION, href: link };
}
