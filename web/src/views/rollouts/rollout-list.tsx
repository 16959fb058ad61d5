/** The latest rollout of each application and single service. */
import { scopeOfName } from '../../../../src/core/access/scopes.ts';
import type { RolloutView } from '../../../../src/core/model/rollouts/view-schema.ts';
import { usePolling } from '../../api/use-polling.ts';
import { ageColumn, linkColumn, stateColumn } from '../../components/columns.tsx';
import { Page } from '../../components/page.tsx';
import { Empty, ErrorNotice, Loading } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { sortProblemsFirst } from '../../state/health.ts';
import { isChosen } from '../../state/namespace.ts';
import { describeVersion, releaseCondition, rolloutHref, sortByAttention } from './rollouts.ts';
import { UpdatedSites } from './wave-grid.tsx';

const COLUMNS: readonly TableColumn<RolloutView>[] = [
  linkColumn(
    'Name',
    ({ name }) => name,
    ({ kind, name }) => rolloutHref(kind, name),
  ),
  { ...stateColumn<RolloutView>(releaseCondition), width: '10rem' },
  { title: 'Version', width: '9rem', value: describeVersion },
  {
    title: 'Sites updated',
    width: '10rem',
    value: ({ waves }) => waves.reduce((sum, { sites }) => sum + sites.length, 0),
    cell: ({ waves }) => <UpdatedSites sites={waves.flatMap(({ sites }) => sites)} />,
  },
  { ...ageColumn((one: RolloutView) => one.startedAtMs), isOptional: true },
  { title: 'Reason', width: '35%', wraps: true, value: ({ reason }) => reason },
];

export function RolloutList() {
  const { error, value } = usePolling<{ items: RolloutView[] }>('/v1/rollouts');
  const rows = value?.items.filter(({ name }) => isChosen(scopeOfName(name)));
  return (
    <Page title="Rollouts">
      <ErrorNotice error={error} />
      {!rows && !error && <Loading />}
      {rows && (
        <Table
          label="rollouts"
          rows={sortProblemsFirst(sortByAttention(rows), releaseCondition)}
          columns={COLUMNS}
          keyOf={({ kind, name }) => `${kind}/${name}`}
          isPaged
          empty={
            <Empty title="No rollouts">
              When you apply a new version, its progress across your sites appears here.
            </Empty>
          }
        />
      )}
    </Page>
  );
}
