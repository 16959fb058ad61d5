/** Explains what the operation on a topology waits for, or why it has failed. */
import { scopeOfInstance } from '../../../../core/access/scopes.ts';
import { DEFAULT_NAMESPACE, namespaceOf } from '../../../../core/base/namespaces.ts';
import { type FormationView, hasWork, reportOfCluster } from './child-formations.ts';
import type { FormedCluster } from './formation-records.ts';
import { Formations } from './formations.ts';
import { whyNodesStay, whyNotDissolved } from './kept-data.ts';

/** Explains what the topology is waiting for, or returns an empty string if nothing is missing. */
export function explainWait(context: FormationView, topology: string): string {
  const formations = context.state.part(Formations);
  for (const cluster of formations.clustersOf(topology)) {
    const text = explainCluster(context, cluster) || explainKeptData(context, cluster);
    if (text !== '') return text;
  }
  for (const { members, name } of formations.goals.get(topology)?.clusters ?? [])
    for (const { node } of members) {
      const text = explainNode(context, node, name);
      if (text !== '') return text;
    }
  return '';
}

function explainKeptData(context: FormationView, { formation, topology }: FormedCluster): string {
  const { cluster, members } = formation;
  const { clusters = [] } = context.state.part(Formations).goals.get(topology) ?? {};
  const planned = clusters.find(({ name }) => name === cluster);
  const [starting] = reportOfCluster(context, cluster)?.starting ?? [];
  if (starting !== undefined && formation.closed)
    return `${starting} is still starting a container in ${cluster}, and its image may have a VOLUME`;
  if (!planned || context.state.children.get(cluster)?.draining)
    return whyNotDissolved(context, topology, cluster) ?? '';
  const kept = new Set(planned.members.map(({ node }) => node));
  const surplus = members.flatMap(({ node }) => (kept.has(node) ? [] : node));
  return whyNodesStay(context, cluster, surplus).join('; ');
}

function explainCluster(
  context: FormationView,
  { formation, isSettled, problems, topology }: FormedCluster,
): string {
  const { cluster, founder, meetingPoint, members } = formation;
  const [instance] = context.state.instancesOn(cluster);
  if (context.state.children.get(cluster)?.draining && instance && hasWork(context, cluster)) {
    const name = describeInstance(instance.id, topology);
    return `${name} must move elsewhere before ${cluster} can be dissolved${hintToStop(context, topology)}`;
  }
  if (members.length === 0) return `${cluster} has not been dissolved yet`;
  if (isSettled) return '';
  if (problems.length > 0)
    return `${cluster}: ${problems.map(({ node, reason }) => `${node}: ${reason}`).join('; ')}`;
  if (!meetingPoint) return `${founder} has not started ${cluster}`;
  const missing = reportOfCluster(context, cluster)?.missing ?? members.map(({ node }) => node);
  return missing.length === 0
    ? ''
    : `${cluster} lacks ${missing.join(', ')}, to join at ${meetingPoint.url}`;
}

/**
 * Names an instance in an explanation. The id is hidden if the instance is in another namespace,
 * which the topology's readers may not be allowed to see.
 */
function describeInstance(id: string, topology: string): string {
  const { level, namespace } = scopeOfInstance(id);
  const isOwn =
    namespace === namespaceOf(topology) && (level === 0 || namespace === DEFAULT_NAMESPACE);
  return isOwn ? id : 'an instance of another namespace';
}

/**
 * Returns a hint about `--stop` if the topology is being deleted, which is the only time when its
 * workloads can be stopped.
 */
function hintToStop({ state }: FormationView, topology: string): string {
  const { action, stopsWork } = state.part(Formations).operationOf(topology) ?? {};
  return action === 'dissolve' && !stopsWork
    ? `, or stop it: tendril delete topology ${topology} --stop`
    : '';
}

function explainNode({ observations, state }: FormationView, node: string, name: string): string {
  const present = state.part(Formations).clusterOf(node)?.formation.cluster;
  if (present === name) return '';
  if (present !== undefined) return `${name} lacks ${node}, which is still in ${present}`;
  return observations.hasSession(node)
    ? ''
    : `${name} lacks ${node}, which has not returned to the pool`;
}
