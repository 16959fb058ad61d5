/** Formats a topology for `tendril describe`. */

import type { ApiClient } from '../../../cli/api/api-client.ts';
import { describeResource } from '../../../cli/describe.ts';
import { resourceKind } from '../../../cli/kinds.ts';
import type { CellContext } from '../../../cli/output/columns.ts';
import { formatSectionTable, section } from '../../../cli/output/fields.ts';
import { toneOf } from '../../../cli/output/painter.ts';
import type { TopologyView } from '../core/kinds/topology/schema.ts';
import { MicroCloudClient } from './micro-cloud-client.ts';
import { formatSteps } from './operation-listing.ts';

export async function describeTopology(
  client: ApiClient,
  name: string,
  context: CellContext,
): Promise<string> {
  const kind = resourceKind('topology');
  const [topology, operations] = await Promise.all([
    client.resource(kind, name) as Promise<TopologyView>, // the kind's own view
    new MicroCloudClient(client.transport).operations(),
  ]);
  const operation = operations.find(({ id }) => id === topology.operation);
  return [
    await describeResource(client, kind, name, context),
    section('Nodes', formatNodes(topology, context)),
    ...(operation
      ? [section(`Operation ${operation.id}`, formatSteps(operation, context.lineWidth))]
      : []),
  ].join('');
}

function formatNodes({ clusters }: TopologyView, { lineWidth, paint }: CellContext): string {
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
    : formatSectionTable(
        {
          head: ['CLUSTER', 'CHILD', 'NODE', 'IN THE POOL', 'ROLE', 'STATE', 'PROBLEM'],
          rows,
        },
        lineWidth,
      );
}
