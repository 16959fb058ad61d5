/** Lists the sites of a service, problems first, with the version that each one runs. */
import { splitServiceKey } from '../../../../src/core/base/parent-key.ts';
import type { InstanceView, ServiceView } from '../../../../src/core/model/views/views.ts';
import type { SiteServiceView, SiteView } from '../../../../src/services/sites/core/schema.ts';
import { stateColumn } from '../../components/columns.tsx';
import { Empty } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { type HealthCondition, instanceCondition, severityOf } from '../../state/health.ts';
import { status } from '../../state/live.ts';
import { clusterHref, sites } from '../../state/places.ts';
import { ServiceAtSiteActions } from '../sites/service-at-site.tsx';
import { siteCondition } from '../sites/site-filter.ts';
import { conditionAtSite, LastContact } from '../sites/site-parts.tsx';
import { groupInstances, type InstancesAtSite, siteOf } from './sites.ts';

interface SiteRow {
  /** The site's path. Empty for this orchestrator's own nodes, and null for unplaced instances. */
  readonly path: string | null;
  readonly condition: HealthCondition;
  readonly ready: number;
  readonly wanted: number;
  readonly version: string;
  readonly reason: string;
  /** Absent if the row is derived from instances, because no site has reported them. */
  readonly reported?: { readonly site: SiteView; readonly service: SiteServiceView };
}

const COLUMNS: readonly TableColumn<SiteRow>[] = [
  {
    title: 'Site',
    width: '18%',
    value: nameOf,
    cell: (row) => (row.path ? <a href={clusterHref(row.path)}>{row.path}</a> : nameOf(row)),
  },
  stateColumn(({ condition }) => condition),
  {
    title: 'Ready',
    width: '4.5rem',
    value: ({ ready, wanted }) => ready - wanted,
    cell: ({ ready, wanted, reported }) =>
      reported?.site.state === 'offline' ? '?' : `${ready} of ${wanted}`,
  },
  { title: 'Version', width: '4.5rem', value: ({ version }) => version },
  {
    title: 'Reason',
    wraps: true,
    value: ({ reason }) => reason,
    cell: ({ reason, reported }) =>
      reported?.site.state === 'offline' ? (
        <>
          {conditionAtSite(reported.service, reported.site).label}{' '}
          <LastContact site={reported.site} />
          {reason && `: ${reason}`}
        </>
      ) : (
        reason
      ),
  },
  {
    title: 'Actions',
    width: '13rem',
    value: () => '',
    cell: ({ reported }) => reported && <ServiceAtSiteActions {...reported} />,
  },
];

interface SiteTableProps {
  readonly service: ServiceView;
  readonly instances: readonly InstanceView[];
}

export function SiteTable({ service, instances }: SiteTableProps) {
  const reported = reportedRows(service);
  const covered = new Set(reported.map(({ path }) => path?.split('/', 1)[0]));
  const others = groupInstances(instances, siteOf).filter(({ key }) => !key || !covered.has(key));
  const rows = [...reported, ...others.map(rowOfInstances)].sort(
    (a, b) => urgencyOf(b) - urgencyOf(a),
  );
  return (
    <Table
      label="sites"
      rows={rows}
      columns={reported.length > 0 ? COLUMNS : COLUMNS.slice(0, -1)}
      keyOf={({ path }) => path ?? '/'}
      empty={<Empty title="Not running anywhere" />}
      isPaged
    />
  );
}

/** Healthy sites come last, even after those where the service is stopped. */
export function urgencyOf({ condition: { health } }: Pick<SiteRow, 'condition'>): number {
  return health === 'good' ? -1 : severityOf(health);
}

function reportedRows({ name: shown, owner }: ServiceView): SiteRow[] {
  const { name } = splitServiceKey(shown);
  const declaredAt = owner === 'user' ? 'here' : 'above';
  return sites.value.flatMap((site) => {
    const service = site.services.find((one) => one.name === name && one.declaredAt === declaredAt);
    if (!service) return [];
    return {
      path: site.name,
      condition: site.state === 'online' ? conditionAtSite(service, site) : siteCondition(site),
      ready: service.ready,
      wanted: service.wanted,
      version: `${service.version ?? ''}`,
      reason: service.reason,
      reported: { site, service },
    };
  });
}

function rowOfInstances({ key, instances, ready }: InstancesAtSite<string | null>): SiteRow {
  const [worst] = instances
    .map((instance) => ({ reason: instance.reason, condition: instanceCondition(instance) }))
    .sort((a, b) => severityOf(b.condition.health) - severityOf(a.condition.health));
  return {
    path: key,
    condition: worst?.condition ?? { health: 'idle', label: '' },
    ready,
    wanted: instances.length,
    version: [...new Set(instances.map(({ generation }) => generation))].join(', '),
    reason: worst?.reason ?? '',
  };
}

function nameOf({ path }: SiteRow): string {
  return path === '' ? (status.value?.name ?? '') : (path ?? 'not placed');
}
