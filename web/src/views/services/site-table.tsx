/**
 * Lists the sites of a service or an application, problems first, with the version that each one
 * should run, the one that it runs, and its part in the rollout.
 */
import { splitServiceKey } from '../../../../src/core/base/parent-key.ts';
import type {
  RolloutSiteView,
  RolloutView,
} from '../../../../src/core/model/rollouts/view-schema.ts';
import type { InstanceView, ServiceView } from '../../../../src/core/model/views/views.ts';
import type { SiteServiceView, SiteView } from '../../../../src/services/sites/core/schema.ts';
import type { NumberedHistory } from '../../actions/rollback-dialog.tsx';
import { Badge } from '../../components/badge.tsx';
import { stateColumn } from '../../components/columns.tsx';
import { Empty } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import {
  type HealthCondition,
  instanceCondition,
  isProblem,
  severityOf,
} from '../../state/health.ts';
import { status } from '../../state/live.ts';
import { clusterHref, findSite, sites } from '../../state/places.ts';
import { mayPin, PinButton } from '../rollouts/pin-button.tsx';
import { rolloutCondition, versionWithCommit } from '../rollouts/rollouts.ts';
import { NOT_UPDATED, SiteReason } from '../rollouts/wave-grid.tsx';
import { ServiceAtSiteActions } from '../sites/service-at-site.tsx';
import { siteCondition } from '../sites/site-filter.ts';
import { conditionAtSite, LastContact } from '../sites/site-parts.tsx';
import { groupInstances, type InstancesAtSite, siteOf } from './sites.ts';

export interface SiteTableRow {
  /** The site's path. Empty for this orchestrator's own nodes, and null for unplaced instances. */
  readonly path: string | null;
  readonly condition: HealthCondition;
  readonly ready: number;
  readonly wanted: number;
  readonly version: string;
  readonly reason: string;
  /** Absent if the row is derived from instances, because no site has reported them. */
  readonly reported?: { readonly site: SiteView; readonly service: SiteServiceView };
  /** Absent if the site has no part in the rollout. */
  readonly progress?: RolloutSiteView & { readonly wave: string };
}

const SITE_COLUMNS: readonly TableColumn<SiteTableRow>[] = [
  {
    title: 'Site',
    width: '8rem',
    value: nameOf,
    cell: (row) => (row.path ? <a href={clusterHref(row.path)}>{row.path}</a> : nameOf(row)),
  },
  { ...stateColumn<SiteTableRow>(({ condition }) => condition), width: '7rem' },
  {
    title: 'Ready',
    width: '4rem',
    value: ({ ready, wanted }) => ready - wanted,
    cell: ({ ready, wanted, reported }) =>
      reported?.site.state === 'offline' ? '?' : wanted + ready > 0 && `${ready} of ${wanted}`,
  },
  {
    title: 'Running',
    width: '6.5rem',
    value: ({ progress, version }) =>
      progress && ['', `${progress.version}`].includes(version)
        ? versionWithCommit(progress)
        : version,
  },
];

const REASON_COLUMN: TableColumn<SiteTableRow> = {
  title: 'Reason',
  wraps: true,
  value: ({ progress, reason }) => `${reason} ${progress?.reason ?? ''}`,
  cell: ({ condition, progress, reason, reported }) => {
    if (reported?.site.state === 'offline')
      return (
        <>
          {conditionAtSite(reported.service, reported.site).label}{' '}
          <LastContact site={reported.site} />
          {reason && `: ${reason}`}
        </>
      );
    // A pin or a wave must not hide why the site itself is in trouble.
    const isOwnFirst = reason !== '' && isProblem(condition.health);
    return progress?.reason && !isOwnFirst ? <SiteReason {...progress} /> : reason;
  },
};

interface SiteTableProps {
  readonly rows: readonly SiteTableRow[];
  /** Null for a service of a parent or of an application, and until the response has arrived. */
  readonly rollout: RolloutView | null;
  readonly history: NumberedHistory;
  /** Adds the buttons that operate the row's service at its site. */
  readonly hasLifecycle?: boolean;
}

export function SiteTable({ hasLifecycle, history, rollout, rows: own }: SiteTableProps) {
  const rows = (rollout ? withProgress(own, rollout) : own).toSorted(
    (a, b) => urgencyOf(b) - urgencyOf(a),
  );
  const hasPins = rollout !== null && mayPin(rollout);
  const actions: TableColumn<SiteTableRow> = {
    title: 'Actions',
    width: hasLifecycle ? '16rem' : '5rem',
    value: () => '',
    cell: ({ progress, reported }) => (
      <span class="row-actions">
        {hasLifecycle && reported && <ServiceAtSiteActions {...reported} />}
        {hasPins && progress && <PinButton rollout={rollout} site={progress} history={history} />}
      </span>
    ),
  };
  const hasActions = hasPins || (hasLifecycle && rows.some(({ reported }) => reported));
  return (
    <Table
      label="sites"
      rows={rows}
      columns={[
        ...SITE_COLUMNS,
        ...(rollout ? rolloutColumns(rollout) : []),
        { ...REASON_COLUMN, width: hasLifecycle && rollout ? '12rem' : '20rem' },
        ...(hasActions ? [actions] : []),
      ]}
      keyOf={({ path }) => path ?? '/'}
      empty={<Empty title="Not running anywhere" />}
      isPaged
    />
  );
}

function rolloutColumns({ kind, name, version, waves }: RolloutView): TableColumn<SiteTableRow>[] {
  const wantedAt = ({ path, progress }: SiteTableRow) =>
    progress?.pinnedTo ??
    findSite(path ?? '')?.releases?.find((one) => one.kind === kind && one.name === name)?.wanted ??
    version;
  return [
    { title: 'Wanted', width: '4.25rem', value: wantedAt },
    {
      title: 'Rollout',
      width: '7rem',
      value: ({ progress }) => (progress ? `${progress.state} ${progress.wave}` : ''),
      cell: ({ progress }) =>
        progress && (
          <>
            <Badge {...rolloutCondition(progress)} />{' '}
            {waves.length > 1 && progress.wave !== NOT_UPDATED && (
              <span class="muted">in wave {progress.wave}</span>
            )}
          </>
        ),
    },
  ];
}

/** Adds each site's part in the rollout, and the sites that do not run anything of it yet. */
function withProgress(rows: readonly SiteTableRow[], { waves }: RolloutView): SiteTableRow[] {
  const byName = new Map(rows.map((row) => [nameOf(row), row]));
  for (const { name: wave, sites } of waves)
    for (const site of sites) {
      const row = byName.get(site.name) ?? rowOfAbsent(site);
      byName.set(site.name, { ...row, progress: { ...site, wave } });
    }
  return [...byName.values()];
}

function rowOfAbsent(site: RolloutSiteView): SiteTableRow {
  const path = site.name === status.value?.name ? '' : site.name;
  return { path, condition: rolloutCondition(site), ready: 0, wanted: 0, version: '', reason: '' };
}

/** Healthy sites come last, even after those where the service is stopped. */
export function urgencyOf({ condition, progress }: SiteTableRow): number {
  const rank = ({ health }: HealthCondition) => (health === 'good' ? -1 : severityOf(health));
  return Math.max(rank(condition), progress ? rank(rolloutCondition(progress)) : -1);
}

export function rowsOfService(
  service: ServiceView,
  instances: readonly InstanceView[],
): SiteTableRow[] {
  const reported = reportedRows(service);
  const covered = new Set(reported.map(({ path }) => path?.split('/', 1)[0]));
  const others = groupInstances(instances, siteOf).filter(({ key }) => !key || !covered.has(key));
  return [...reported, ...others.map(rowOfInstances)];
}

function reportedRows({ name: shown, owner }: ServiceView): SiteTableRow[] {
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

function rowOfInstances({ key, instances, ready }: InstancesAtSite<string | null>): SiteTableRow {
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

function nameOf({ path }: SiteTableRow): string {
  return path === '' ? (status.value?.name ?? '') : (path ?? 'not placed');
}
