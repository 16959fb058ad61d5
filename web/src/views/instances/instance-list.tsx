/** Instances of any service. */
import type { InstanceView } from '../../../../src/core/model/views.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Page } from '../../components/page.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { instanceCondition } from '../../state/health.ts';
import { instances } from '../../state/live.ts';
import { href, nodeHref } from '../../state/router.ts';

const COLUMNS: readonly TableColumn<InstanceView>[] = [
  {
    title: 'Instance',
    value: ({ id }) => id,
    cell: ({ id }) => <a href={href('instances', id)}>{id}</a>,
  },
  {
    title: 'State',
    value: (instance) => instanceCondition(instance).label,
    cell: (instance) => <Badge {...instanceCondition(instance)} />,
  },
  {
    title: 'Service',
    isOptional: true,
    value: ({ service }) => service,
    cell: ({ service }) => <a href={href('services', service)}>{service}</a>,
  },
  {
    title: 'Node',
    isOptional: true,
    value: ({ node }) => node,
    cell: ({ node }) => node && <a href={nodeHref(node)}>{node}</a>,
  },
  { title: 'Restarts', width: '6rem', isOptional: true, value: ({ restarts }) => restarts },
  {
    title: 'Age',
    width: '5rem',
    value: ({ createdAtMs }) => -createdAtMs,
    cell: ({ createdAtMs }) => <Age sinceMs={createdAtMs} />,
  },
];

export function InstancesView() {
  return (
    <Page title="Instances">
      <InstanceTable instances={instances.value} />
    </Page>
  );
}

export function InstanceTable({ instances }: { readonly instances: readonly InstanceView[] }) {
  return <Table label="instances" rows={instances} columns={COLUMNS} keyOf={({ id }) => id} />;
}
