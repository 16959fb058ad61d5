/** All nodes below this orchestrator. */
import type { UsedResource } from '../../../../src/core/model/messages/node-use.ts';
import type { ChildView } from '../../../../src/core/model/views/views.ts';
import { Badge } from '../../components/badge.tsx';
import { Meter } from '../../components/meter.tsx';
import { Page } from '../../components/page.tsx';
import { Empty, Loading, Notice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { childCondition, type HealthCondition } from '../../state/health.ts';
import { findSite, nodeHref, offlineSiteOf } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import { capacityOf, Reserved } from './capacity.tsx';
import { labelsOf } from './labels.ts';
import { useNodes } from './use-nodes.ts';

const COLUMNS: readonly TableColumn<ChildView>[] = [
  {
    title: 'Name',
    value: ({ name }) => name,
    cell: ({ name }) => <a href={nodeHref(name)}>{name}</a>,
  },
  {
    title: 'State',
    width: '7rem',
    value: (node) => conditionOf(node).label,
    cell: (node) => <Badge {...conditionOf(node)} />,
  },
  {
    title: 'Instances',
    width: '5.25rem',
    value: ({ instances }) => instances,
    cell: ({ name, instances }) => (offlineSiteOf(name) ? '–' : instances),
  },
  reservedColumn('CPU reserved', 'cpuMilli', '14.5%'),
  reservedColumn('Memory reserved', 'memoryBytes', '17.5%'),
  usedColumn('CPU used', 'cpu'),
  usedColumn('Memory used', 'memory'),
  { title: 'Labels', width: '12%', isOptional: true, value: (node) => labelsOf(node).join(' ') },
];

function conditionOf(node: ChildView): HealthCondition {
  return offlineSiteOf(node.name) ? { health: 'bad', label: 'site offline' } : childCondition(node);
}

function reservedColumn(
  title: string,
  resource: 'cpuMilli' | 'memoryBytes',
  width: string,
): TableColumn<ChildView> {
  return {
    title,
    width,
    isOptional: true,
    value: (node) => capacityOf([node], resource).ratio,
    cell: (node) => <Reserved of={[node]} resource={resource} />,
  };
}

function usedColumn(title: string, resource: UsedResource): TableColumn<ChildView> {
  return {
    title,
    width: '10.5%',
    isOptional: true,
    value: ({ use }) => use?.[resource] ?? -1,
    cell: ({ use }) => (use ? <Meter ratio={use[resource] / 100} /> : '–'),
  };
}

export function NodesView() {
  const nodes = useNodes();
  const unanswered = nodes.unanswered.filter(
    ({ cluster }) => findSite(cluster)?.state !== 'offline',
  );
  return (
    <Page title="Nodes">
      {unanswered.length > 0 && (
        <Notice health="warning" title="The nodes of some sites are missing">
          {unanswered.map(({ cluster, reason }) => `${cluster}: ${reason}`).join('; ')}
        </Notice>
      )}
      <Table
        label="nodes"
        rows={nodes.items}
        columns={COLUMNS}
        keyOf={({ name }) => name}
        empty={!nodes.isLoading && <NoNodes />}
      />
      {nodes.isLoading && <Loading />}
    </Page>
  );
}

export function NoNodes() {
  return (
    <Empty title="No nodes yet">
      For a machine at another location, <a href={href('sites')}>add a site</a>. A machine on this
      network can join with a token from <code>tendril token create --role worker</code>.
    </Empty>
  );
}
