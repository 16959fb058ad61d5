/** All services of an orchestrator. */
import { runtimesOf } from '../../../../src/core/model/spec/runtime-names.ts';
import type { ServiceView } from '../../../../src/core/model/views/views.ts';
import { ApplyButton } from '../../actions/apply-button.tsx';
import { ageColumn, linkColumn, stateColumn } from '../../components/columns.tsx';
import { Page } from '../../components/page.tsx';
import { Empty } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { serviceCondition, sortProblemsFirst } from '../../state/health.ts';
import { chosen } from '../../state/live.ts';
import { href } from '../../state/router.ts';
import { UnplacedServices } from './why-unplaced.tsx';

export const SERVICE_COLUMNS: readonly TableColumn<ServiceView>[] = [
  linkColumn(
    'Service',
    ({ name }) => name,
    ({ name }) => href('services', name),
  ),
  stateColumn(serviceCondition),
  {
    title: 'Ready',
    width: '6rem',
    value: ({ running, wanted }) => running - wanted,
    cell: ({ running, wanted }) => `${running} of ${wanted}`,
  },
  { title: 'Runtime', width: '6.5rem', isOptional: true, value: ({ spec }) => runtimesOf(spec) },
  { title: 'Version', width: '4.5rem', isOptional: true, value: (one) => one.generation },
  { ...ageColumn((one: ServiceView) => one.createdAtMs), isOptional: true },
  { title: 'Reason', width: '38%', wraps: true, value: ({ reason }) => reason },
];

export function ServiceList() {
  return (
    <Page title="Services" actions={<ApplyButton needs="services.write" />}>
      <UnplacedServices />
      <Table
        label="services"
        rows={sortProblemsFirst(chosen.services.value, serviceCondition)}
        columns={SERVICE_COLUMNS}
        isPaged
        keyOf={({ name }) => name}
        empty={<Empty title="No services">Apply a manifest or a Compose file to start one.</Empty>}
      />
    </Page>
  );
}
