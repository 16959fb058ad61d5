/** Lists volumes with their sizes and their last good copies. */
import { readableBytes } from '../../../../src/cli/output/amounts.ts';
import { scopeOfVolume } from '../../../../src/core/access/scopes.ts';
import type { VolumeView } from '../../../../src/core/model/views/views.ts';
import { Age } from '../../components/age.tsx';
import { linkColumn, stateColumn } from '../../components/columns.tsx';
import { Page } from '../../components/page.tsx';
import { Empty, ErrorNotice, Loading } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { sortProblemsFirst } from '../../state/health.ts';
import { isChosen } from '../../state/namespace.ts';
import { volumeCondition } from './site-data.ts';
import { dataHref, useVolumes } from './use-data.ts';

export const SIZE_COLUMN: TableColumn<Pick<VolumeView, 'sizeBytes'>> = {
  title: 'Size',
  width: '5rem',
  value: ({ sizeBytes = -1 }) => sizeBytes,
  cell: ({ sizeBytes }) => sizeBytes !== undefined && readableBytes(sizeBytes),
  isOptional: true,
};

const COLUMNS: readonly TableColumn<VolumeView>[] = [
  { ...linkColumn<VolumeView>('Volume', ({ name }) => name, dataHref), wraps: true },
  { title: 'Place', value: ({ child }) => child },
  stateColumn(volumeCondition),
  SIZE_COLUMN,
  lastCopyColumn(({ backup }) => backup?.copiedAtMs),
];

export function lastCopyColumn<Row>(atMs: (row: Row) => number | undefined): TableColumn<Row> {
  return {
    title: 'Last copy',
    width: '6rem',
    value: (row) => -(atMs(row) ?? 0),
    cell: (row) => showAge(atMs(row)),
  };
}

export function showAge(atMs: number | undefined) {
  return atMs === undefined ? 'none' : <Age sinceMs={atMs} />;
}

export function VolumeList() {
  const { error, volumes } = useVolumes();
  return (
    <Page title="Volumes">
      <ErrorNotice error={error} />
      {volumes ? (
        <Table
          label="volumes"
          rows={sortProblemsFirst(
            volumes.filter(({ name }) => isChosen(scopeOfVolume(name))),
            volumeCondition,
          )}
          columns={COLUMNS}
          keyOf={(volume) => volumes.indexOf(volume)}
          empty={<Empty title="No volumes">No service keeps data on a node.</Empty>}
        />
      ) : (
        !error && <Loading />
      )}
    </Page>
  );
}
