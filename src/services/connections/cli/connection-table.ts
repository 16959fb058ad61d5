/** For `tendril describe`: how a service reaches other services, and where users reach it. */

import type { ApiClient } from '../../../cli/api/api-client.ts';
import { formatSectionTable } from '../../../cli/output/fields.ts';
import { printable } from '../../../cli/shell.ts';
import { formatEndpoint, formatRoute } from '../../../cli/texts/services.ts';
import { CodedError } from '../../../core/model/errors.ts';
import type { ConnectionView } from '../../../core/model/messages/connections.ts';
import type { OpenPort } from '../../../core/model/spec/publish.ts';
import type { InstanceView } from '../../../core/model/views/views.ts';

const WAYS = {
  kernel: 'kernel',
  node: 'same node',
  direct: 'direct',
  relayed: 'orchestrators',
} as const;
/**
 * Limits how many of a site's nodes are queried, because each one costs a request over the site's
 * uplink.
 */
const MAX_SITE_NODES = 100;

export async function connectionTable(
  client: ApiClient,
  instances: readonly InstanceView[],
  lineWidth?: number,
): Promise<string> {
  const { nodes, problems } = await findNodes(client, instances);
  const listed = await Promise.all(nodes.map((node) => listOf(client, node)));
  const connections = instances.flatMap((view) => {
    const { id } = view;
    const ofNode = listed.flatMap((list) => (mayRunOn(view, list.node) ? list.connections : []));
    // Also match by prefix, because a cluster runs the parent's instance under an id derived from
    // it.
    const own = ofNode.filter(({ instance }) => instance === id || instance.startsWith(`${id}.`));
    return own.map((connection) => ({ ...connection, id }));
  });
  const rows = connections
    .filter(({ problem }) => problem === undefined)
    .map(({ id, open, openedInMs, service, target, way }) => [
      id,
      service,
      printable(target.replaceAll('../', '')),
      WAYS[way],
      way === 'kernel' ? '-' : `${openedInMs} ms`,
      String(open),
    ]);
  const failures = connections.flatMap(({ id, problem, service }) =>
    problem === undefined ? [] : `${id} cannot reach ${service}: ${printable(problem)}\n`,
  );
  const head = ['INSTANCE', 'USES', 'THERE', 'OVER', 'OPENED IN', 'OPEN'];
  const lines = [...failures, ...problems, ...listed.map(({ problem }) => problem)].join('');
  if (rows.length === 0) return lines || 'none yet\n';
  return formatSectionTable({ head, rows }, lineWidth) + lines;
}

export function openPortTable(ports: readonly OpenPort[], lineWidth?: number): string {
  if (ports.length === 0) return 'no port is open\n';
  const rows = ports.map((one) => [
    one.at || 'here',
    formatEndpoint(one),
    formatRoute(one) ?? one.host ?? '-',
  ]);
  return formatSectionTable({ head: ['AT', 'ADDRESS', 'HOST'], rows }, lineWidth);
}

/**
 * Whether the instance may be running on the named node. An instance that represents a whole site
 * has no node, so any node of that site matches.
 */
function mayRunOn({ child, node }: InstanceView, name: string): boolean {
  return node ? name === node : child !== null && name.startsWith(`${child}/`);
}

/** The nodes to query, and a line for each reason why the result is incomplete. */
async function findNodes(
  client: ApiClient,
  instances: readonly InstanceView[],
): Promise<{ readonly nodes: readonly string[]; readonly problems: readonly string[] }> {
  const named = [...new Set(instances.flatMap(({ node }) => node || []))];
  const sites = new Set(instances.flatMap(({ child, node }) => (node || !child ? [] : child)));
  if (sites.size === 0) return { nodes: named, problems: [] };
  const isAtSites = (path: string) => sites.has(path.split('/')[0] ?? '');
  try {
    const { items, unanswered } = await client.nodes();
    const found = items.flatMap(({ name }) => (isAtSites(name) ? name : []));
    const problems = unanswered
      .filter(({ cluster }) => isAtSites(cluster))
      .map(({ cluster, reason }) => `${printable(`${cluster}: ${reason}`)}\n`);
    if (found.length > MAX_SITE_NODES)
      problems.push(`only ${MAX_SITE_NODES} of ${found.length} nodes; for one site: --site NAME\n`);
    return { nodes: [...new Set([...named, ...found.slice(0, MAX_SITE_NODES)])], problems };
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    return { nodes: named, problems: [`${printable(error.message)}\n`] };
  }
}

interface ListOfNode {
  readonly node: string;
  readonly connections: readonly ConnectionView[];
  /** A line to print if the node does not respond. */
  readonly problem: string;
}

async function listOf(client: ApiClient, node: string): Promise<ListOfNode> {
  try {
    return { node, connections: await client.connectionsOf(node), problem: '' };
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    return { node, connections: [], problem: `${printable(`${node}: ${error.message}`)}\n` };
  }
}
