/** Instances with their place, version and address. */
import { formatEndpoint } from '../../../../src/cli/texts/services.ts';
import type { InstanceView } from '../../../../src/core/model/views/views.ts';
import { ageColumn, linkColumn, stateColumn } from '../../components/columns.tsx';
import { Page } from '../../components/page.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { instanceCondition } from '../../state/health.ts';
import { chosen } from '../../state/live.ts';
import { clusterHref, nodeHref } from '../../state/places.ts';
import { href } from '../../state/router.ts';

const COLUMNS: readonly TableColumn<InstanceView>[] = [
  linkColumn(
    'Instance',
    ({ id }) => id,
    ({ id }) => href('instances', id),
  ),
  stateColumn(instanceCondition),
  linkColumn('Site and node', placeOf, placeHref),
  { title: 'Version', width: '4.5rem', isOptional: true, value: (one) => one.generation },
  {
    title: 'Address',
    width: '10rem',
    isOptional: true,
    value: ({ endpoints }) => endpoints.map(formatEndpoint).join(', '),
  },
  { title: 'Restarts', width: '5rem', isOptional: true, value: (one) => one.restarts },
  { ...ageColumn((one: InstanceView) => one.createdAtMs), isOptional: true },
  { title: 'Reason', width: '24%', wraps: true, value: (one) => one.reason },
];

export function InstancesView() {
  return (
    <Page title="Instances">
      <InstanceTable instances={chosen.instances.value} />
    </Page>
  );
}

export function InstanceTable({ instances }: { readonly instances: readonly InstanceView[] }) {
  return <Table label="instances" rows={instances} columns={COLUMNS} keyOf={({ id }) => id} />;
}

/**
 * The instance's node, or its cluster if that has not chosen a node yet. Empty if the instance is
 * unplaced.
 */
export function placeOf({ node, child }: InstanceView): string {
  return node || (child ?? '');
}

export function placeHref({ node, child }: InstanceView): string {
  return node ? nodeHref(node) : clusterHref(child ?? '');
}
