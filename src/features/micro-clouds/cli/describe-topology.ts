/** Formats topologies and their operations for `tendril describe`. */

import type { ApiClient } from '../../../cli/api/api-client.ts';
import { describeResource, section } from '../../../cli/describe.ts';
import { resourceKind } from '../../../cli/kinds.ts';
import { formatAge, formatSeconds, formatTime } from '../../../cli/output/age.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatFields } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import { formatTable } from '../../../cli/output/table.ts';
import type { TopologyView } from '../core/kinds/topology/schema.ts';
import type { OperationView } from '../core/operation.ts';

export async function describeTopology(
  client: ApiClient,
  name: string,
  context: CellContext,
): Promise<string> {
  const kind = resourceKind('topology');
  const [topology, operations] = await Promise.all([
    client.resource(kind, name) as Promise<TopologyView>, // the kind's own view
    client.operations(),
  ]);
  const operation = operations.find(({ id }) => id === topology.operation);
  return [
    await describeResource(client, kind, name, context),
    section('Nodes', formatNodes(topology, context)),
    ...(operation ? [section(`Operation ${operation.id}`, formatSteps(operation))] : []),
  ].join('');
}

export function describeOperation(operation: OperationView, { nowMs, paint }: CellContext): string {
  const { action, createdAtMs, endedAtMs, id, reason, state, topology } = operation;
  const tookMs = (endedAtMs ?? nowMs) - createdAtMs;
  return [
    formatFields([
      ['Name', id],
      ['Topology', topology],
      ['Action', action],
      ['State', paint[toneOf(state)](state)],
      ...(reason === '' ? [] : [['Reason', reason] as const]),
      ['Began', `${formatTime(createdAtMs)}, ${formatAge(nowMs - createdAtMs)} ago`],
      [endedAtMs === null ? 'Running for' : 'Took', formatSeconds(tookMs)],
    ]),
    section('Steps', formatSteps(operation)),
  ].join('');
}

function formatNodes({ clusters }: TopologyView, { paint }: CellContext): string {
  const rows = clusters.flatMap(({ cluster, name, nodes, region, state }) =>
    nodes.map((node) => [
      `${region}/${cluster}`,
      name,
      node.name,
      node.node === node.name ? '' : node.node,
      node.isVoter ? 'voter' : 'worker',
      paint[toneOf(state)](state),
      node.problem,
    ]),
  );
  return rows.length === 0
    ? 'none\n'
    : formatTable({
        head: ['CLUSTER', 'CHILD', 'NODE', 'IN THE POOL', 'ROLE', 'STATE', 'PROBLEM'],
        rows,
      });
}

/** The time of each step counts from the beginning of the operation. */
function formatSteps({ createdAtMs, steps }: OperationView): string {
  const rows = steps.map(({ atMs, message, subject }) => [
    `+${((atMs - createdAtMs) / 1000).toFixed(2)} s`,
    subject,
    message,
  ]);
  return rows.length === 0 ? 'none\n' : formatTable({ head: ['TIME', 'SUBJECT', 'STEP'], rows });
}
