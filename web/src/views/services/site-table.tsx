/** Shows a service's instances by site, with one health icon per instance. */
import type { InstanceView } from '../../../../src/core/model/views/views.ts';
import { HealthIcon } from '../../components/badge.tsx';
import { Empty } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { instanceCondition, severityOf } from '../../state/health.ts';
import { status } from '../../state/live.ts';
import { clusterHref } from '../../state/router.ts';
import { groupInstances, type InstanceGroup, siteOf } from './sites.ts';

const ICONS_SHOWN = 12;

type SiteRow = InstanceGroup<string | null>;

const COLUMNS: readonly TableColumn<SiteRow>[] = [
  {
    title: 'Site',
    value: nameOf,
    cell: (site) => (site.key ? <a href={clusterHref(site.key)}>{site.key}</a> : nameOf(site)),
  },
  {
    title: 'Ready',
    width: '5.5rem',
    value: ({ ready, instances }) => ready - instances.length,
    cell: ({ ready, instances }) => `${ready} of ${instances.length}`,
  },
  {
    title: 'Version',
    width: '4.5rem',
    value: ({ instances }) => [...new Set(instances.map((one) => one.generation))].join(', '),
  },
  {
    title: 'Health',
    value: ({ instances }) => instances.length,
    cell: ({ instances }) => <HealthIcons instances={instances} />,
  },
];

export function SiteTable({ instances }: { readonly instances: readonly InstanceView[] }) {
  return (
    <Table
      label="sites"
      rows={groupInstances(instances, siteOf)}
      columns={COLUMNS}
      keyOf={({ key }) => key ?? '/'}
      empty={<Empty title="Not running anywhere" />}
    />
  );
}

function nameOf({ key }: SiteRow): string {
  return key === '' ? (status.value?.name ?? '') : (key ?? 'not placed');
}

/**
 * Draws one health icon per instance, worst first, so that problems are visible even in a narrow
 * column.
 */
function HealthIcons({ instances }: { readonly instances: readonly InstanceView[] }) {
  const conditions = instances
    .map(instanceCondition)
    .sort((a, b) => severityOf(b.health) - severityOf(a.health));
  const label = [...new Set(conditions.map((one) => one.label))].join(', ');
  return (
    <span class="health-icons" role="img" aria-label={label} title={label}>
      {conditions.slice(0, ICONS_SHOWN).map(({ health }, at) => (
        <HealthIcon key={at} health={health} />
      ))}
      {conditions.length > ICONS_SHOWN && '…'}
    </span>
  );
}
