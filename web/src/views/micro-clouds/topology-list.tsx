/** The topologies, and the pool of free nodes from which they form clusters. */
import type { PoolResponse } from '../../../../src/api/schemas.ts';
import { scopeOfName } from '../../../../src/core/access/scopes.ts';
import { parseBytes } from '../../../../src/core/base/quantity.ts';
import type { FreeNodeView } from '../../../../src/core/model/views/views.ts';
import {
  otherLabelsOf,
  readableAmount,
} from '../../../../src/features/micro-clouds/cli/free-node-texts.ts';
import {
  percent,
  reserved,
} from '../../../../src/features/micro-clouds/core/kinds/topology/columns.ts';
import type { TopologyView } from '../../../../src/features/micro-clouds/core/kinds/topology/schema.ts';
import { ApplyButton } from '../../actions/apply-button.tsx';
import { usePolling } from '../../api/use-polling.ts';
import { ageColumn, linkColumn, stateColumn } from '../../components/columns.tsx';
import { Page, Section } from '../../components/page.tsx';
import { Empty, ErrorNotice, Loading } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { watched } from '../../state/live.ts';
import { isChosen } from '../../state/namespace.ts';
import { nodeHref } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { topologyCondition } from './conditions.ts';

export const topologies = watched<TopologyView>('topology');

const TOPOLOGY_COLUMNS: readonly TableColumn<TopologyView>[] = [
  linkColumn(
    'Topology',
    ({ name }) => name,
    ({ name }) => href('micro-clouds', name),
  ),
  stateColumn(topologyCondition),
  {
    title: 'Clusters',
    width: '6.5rem',
    value: ({ clusters }) => clusters.length,
    cell: ({ clusters }) =>
      `${clusters.filter(({ state }) => state === 'ready').length} of ${clusters.length} ready`,
  },
  {
    title: 'Nodes',
    width: '4.5rem',
    isOptional: true,
    value: ({ clusters }) => clusters.reduce((sum, { nodes }) => sum + nodes.length, 0),
  },
  {
    title: 'Usage',
    isOptional: true,
    wraps: true,
    value: ({ usage }) => usage?.load ?? 0,
    cell: ({ usage }) =>
      usage
        ? `${reserved(usage, 'cpuMilli')} CPU, ${reserved(usage, 'memoryBytes')} memory, ${percent(usage.load)} load`
        : '',
  },
  { ...ageColumn((one: TopologyView) => one.createdAtMs), isOptional: true },
  { title: 'Reason', width: '28%', wraps: true, value: ({ reason }) => reason },
];

const POOL_COLUMNS: readonly TableColumn<FreeNodeView>[] = [
  linkColumn(
    'Node',
    ({ name }) => name,
    ({ name }) => nodeHref(name),
  ),
  { title: 'Arch', width: '4.5rem', value: ({ labels }) => labels.arch ?? '' },
  { title: 'Cores', width: '4rem', value: ({ labels }) => labels.cores ?? '' },
  amountColumn('Memory', 'memory'),
  { ...amountColumn('Disk', 'disk'), isOptional: true },
  { title: 'GPU', width: '6rem', isOptional: true, value: ({ labels }) => labels.gpu ?? '' },
  { title: 'Labels', width: '38%', wraps: true, value: otherLabelsOf },
];

function amountColumn(title: string, label: string): TableColumn<FreeNodeView> {
  return {
    title,
    width: '5rem',
    value: ({ labels }) => parseBytes(labels[label] ?? '') ?? 0,
    cell: ({ labels }) => readableAmount(labels[label]),
  };
}

export function TopologyList() {
  return (
    <Page title="Micro clouds" actions={<ApplyButton needs="topologies.write" />}>
      {may('topologies.read') && (
        <Section title="Topologies">
          <Table
            label="topologies"
            rows={topologies.value.filter(({ name }) => isChosen(scopeOfName(name)))}
            columns={TOPOLOGY_COLUMNS}
            keyOf={({ name }) => name}
            empty={
              <Empty title="No topologies">
                A manifest with <code>kind: Topology</code> forms clusters from free nodes.
              </Empty>
            }
          />
        </Section>
      )}
      {may('nodes.read') && (
        <Section title="Pool of free nodes">
          <PoolTable />
        </Section>
      )}
    </Page>
  );
}

function PoolTable() {
  const { value, error } = usePolling<PoolResponse>('/v1/pool');
  if (value === null) return error ? <ErrorNotice error={error} /> : <Loading />;
  return (
    <Table
      label="free nodes"
      rows={value.items}
      columns={POOL_COLUMNS}
      keyOf={({ name }) => name}
      empty={
        <Empty title="No free nodes">
          A node joins the pool with a token from <code>tendril token create --role free</code>.
        </Empty>
      }
    />
  );
}
