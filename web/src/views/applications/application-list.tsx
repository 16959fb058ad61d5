/** All applications of an orchestrator. */
import { computed } from '@preact/signals';
import { scopeOfName } from '../../../../src/core/access/scopes.ts';
import type { ServiceView } from '../../../../src/core/model/views/views.ts';
import { ApplyButton } from '../../actions/apply-button.tsx';
import { ageColumn, linkColumn, stateColumn } from '../../components/columns.tsx';
import { Page } from '../../components/page.tsx';
import { Empty } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { serviceCondition } from '../../state/health.ts';
import { applications, services } from '../../state/live.ts';
import { isChosen } from '../../state/namespace.ts';
import { href } from '../../state/router.ts';
import {
  describeReadyServices,
  type LiveApplication,
  withLiveServices,
} from './live-application.ts';

const COLUMNS: readonly TableColumn<LiveApplication>[] = [
  linkColumn(
    'Application',
    ({ name }) => name,
    ({ name }) => href('applications', name),
  ),
  stateColumn<LiveApplication>(serviceCondition),
  { title: 'Services ready', width: '7.5rem', value: describeReadyServices },
  { title: 'Version', width: '4.5rem', isOptional: true, value: ({ version }) => version || '' },
  { ...ageColumn((one: LiveApplication) => one.createdAtMs), isOptional: true },
  {
    title: 'Reason',
    width: '45%',
    wraps: true,
    value: ({ failedUpdate, reason }) =>
      reason ||
      (failedUpdate ? `version ${failedUpdate.generation} failed: ${failedUpdate.reason}` : ''),
  },
];

/** The services by the name of their application, so that a row does not search all of them. */
const servicesByApplication = computed(() => {
  const groups = new Map<string, ServiceView[]>();
  for (const service of services.value) {
    const { application } = service;
    if (application) groups.set(application, [...(groups.get(application) ?? []), service]);
  }
  return groups;
});

export function ApplicationList() {
  const members = servicesByApplication.value;
  const rows = applications.value
    .filter(({ name }) => isChosen(scopeOfName(name)))
    .map((one) => withLiveServices(one, members.get(one.name) ?? []));
  return (
    <Page title="Applications" actions={<ApplyButton needs="services.write" />}>
      <Table
        label="applications"
        rows={rows}
        columns={COLUMNS}
        isPaged
        keyOf={({ name }) => name}
        empty={
          <Empty title="No applications">
            An application is a set of services that update and roll back together. Apply a Compose
            file to create one.
          </Empty>
        }
      />
    </Page>
  );
}
