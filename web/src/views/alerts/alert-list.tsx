/** The alerts that are firing, the critical and the newest first. */
import type { ActiveAlert } from '../../../../src/core/model/views/active-alert.ts';
import { ApplyButton } from '../../actions/apply-button.tsx';
import { ageColumn, linkColumn, stateColumn } from '../../components/columns.tsx';
import { Page } from '../../components/page.tsx';
import { PolledTable } from '../../components/polled-table.tsx';
import { Empty } from '../../components/states.tsx';
import type { TableColumn } from '../../components/table.tsx';
import { alertCondition, alertHref, alertTitle, isAlertChosen } from '../problems/problems.ts';

const COLUMNS: readonly TableColumn<ActiveAlert>[] = [
  { ...stateColumn(alertCondition), title: 'Severity' },
  { ...linkColumn('Alert', alertTitle, alertHref), wraps: true },
  { title: 'Cause', wraps: true, value: ({ reason }) => reason },
  { ...ageColumn(({ sinceMs }) => sinceMs), isOptional: true },
];

export function AlertList() {
  return (
    <Page title="Alerts" actions={<ApplyButton needs="nodes.write" />}>
      <PolledTable
        label="alerts"
        path="/v1/active-alerts"
        select={(alerts) => alerts.filter(isAlertChosen)}
        columns={COLUMNS}
        keyOf={({ id }) => id}
        isPaged
        empty={
          <Empty title="No alerts are firing">
            Offline sites, failing services and unprotected data appear here without any setup.
          </Empty>
        }
      />
    </Page>
  );
}
