/** The backups of an application at each place, and those of each application at a site. */

import { splitLevel } from '../../../../src/core/base/ids.ts';
import { splitServiceKey } from '../../../../src/core/base/parent-key.ts';
import { describePolicy } from '../../../../src/data/cli/describe-policy.ts';
import { linkColumn, stateColumn } from '../../components/columns.tsx';
import { Section } from '../../components/page.tsx';
import { ErrorNotice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { href } from '../../state/router.ts';
import { dataCondition, oldestOf, type PlacedData, reasonOf } from './site-data.ts';
import { dataHref, useVolumes } from './use-data.ts';
import { lastCopyColumn } from './volumes.tsx';

const COLUMNS: readonly TableColumn<PlacedData>[] = [
  stateColumn(dataCondition),
  lastCopyColumn((data) => oldestOf(data, 'copiedAtMs')),
  { title: 'Policy', width: '35%', isOptional: true, wraps: true, value: describePolicy },
  {
    title: 'Reason',
    wraps: true,
    value: ({ volumes }) => volumes.map(reasonOf).find(Boolean) ?? '',
  },
];
const BY_PLACE = [linkColumn<PlacedData>('Place', ({ child }) => child, dataHref), ...COLUMNS];
const BY_NAME = [linkColumn<PlacedData>('Application', ({ name }) => name, dataHref), ...COLUMNS];

interface BackupsProps {
  readonly columns: readonly TableColumn<PlacedData>[];
  readonly select: (data: PlacedData) => boolean;
}

function Backups({ columns, select }: BackupsProps) {
  const { error, groups } = useVolumes();
  const rows = groups.filter(select);
  if (rows.length === 0 && !error) return null;
  return (
    <Section title="Backups">
      <ErrorNotice error={error} />
      <Table label="backups" rows={rows} columns={columns} keyOf={dataHref} isPaged />
    </Section>
  );
}

export function ApplicationData({ name }: { readonly name: string }) {
  const isOwn = (data: PlacedData) => splitLevel(data.name).name === splitServiceKey(name).name;
  return <Backups columns={BY_PLACE} select={isOwn} />;
}

export function SiteData({ site }: { readonly site: string }) {
  const region = site.split('/').slice(0, -1);
  if (region.length === 0)
    return <Backups columns={BY_NAME} select={({ child }) => child === site} />;
  return (
    <Section title="Backups">
      <a href={href('sites', site.split('/').at(-1), region)}>Show them at {region.join('/')}</a>
    </Section>
  );
}
