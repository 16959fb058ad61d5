/** For `tendril describe`: how a service reaches other services, and where users reach it. */
import type { ConnectionView } from '../core/model/connections.ts';
import { CodedError } from '../core/model/errors.ts';
import type { OpenPort } from '../core/model/publish.ts';
import type { InstanceView } from '../core/model/views.ts';
import type { ApiClient } from './api/api-client.ts';
import { formatTable } from './output/table.ts';
import { printable } from './shell.ts';

const WAYS = { node: 'same node', direct: 'direct', relayed: 'orchestrators' } as const;

export async function connectionTable(
  client: ApiClient,
  instances: readonly InstanceView[],
): Promise<string> {
  const nodes = [...new Set(instances.flatMap(({ node }) => node || []))];
  const listed = await Promise.all(nodes.map((node) => listOf(client, node)));
  const connections = instances.flatMap(({ id, node }) => {
    const ofNode = listed[nodes.indexOf(node)]?.connections ?? [];
    // A cluster runs its own instance for that of its parent.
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
      `${openedInMs} ms`,
      String(open),
    ]);
  const failures = connections.flatMap(({ id, problem, service }) =>
    problem === undefined ? [] : `${id} does not reach ${service}: ${printable(problem)}\n`,
  );
  const head = ['INSTANCE', 'USES', 'THERE', 'OVER', 'OPENED IN', 'OPEN'];
  const lines = [...failures, ...listed.map(({ problem }) => problem)].join('');
  if (rows.length === 0) return lines || 'none yet\n';
  return formatTable({ head, rows }) + lines;
}

export function openPortTable(ports: readonly OpenPort[]): string {
  if (ports.length === 0) return 'no port is open\n';
  const rows = ports.map(({ address, at, host = '-', port }) => [
    at || 'here',
    `${address.includes(':') ? `[${address}]` : address}:${port}`,
    host,
  ]);
  return formatTable({ head: ['AT', 'ADDRESS', 'HOST'], rows });
}

interface ListOfNode {
  readonly connections: readonly ConnectionView[];
  /** A line, if the node does not answer. */
  readonly problem: string;
}

async function listOf(client: ApiClient, node: string): Promise<ListOfNode> {
  try {
    return { connections: await client.connectionsOf(node), problem: '' };
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    return { connections: [], problem: `${printable(`${node}: ${error.message}`)}\n` };
  }
}
