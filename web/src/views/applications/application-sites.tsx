/** Lists the sites of an application, problems first, with the version that each one runs. */
import type { SiteServiceView, SiteView } from '../../../../src/services/sites/core/schema.ts';
import { linkColumn, stateColumn } from '../../components/columns.tsx';
import { Section } from '../../components/page.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import type { HealthCondition } from '../../state/health.ts';
import { clusterHref, sites } from '../../state/places.ts';
import { urgencyOf } from '../services/site-table.tsx';
import { siteCondition } from '../sites/site-filter.ts';
import { conditionAtSite, LastContact } from '../sites/site-parts.tsx';
import type { LiveApplication } from './live-application.ts';
import { findVersionAtSite } from './versions.ts';

interface ApplicationAtSite {
  readonly site: SiteView;
  readonly condition: HealthCondition;
  readonly version: number | null;
  readonly reason: string;
}

const COLUMNS: readonly TableColumn<ApplicationAtSite>[] = [
  linkColumn(
    'Site',
    ({ site }) => site.name,
    ({ site }) => clusterHref(site.name),
  ),
  stateColumn(({ condition }) => condition),
  {
    title: 'Version',
    width: '6rem',
    value: ({ version }) => version ?? 0,
    cell: ({ version }) => version ?? 'unknown',
  },
  {
    title: 'Reason',
    width: '55%',
    wraps: true,
    value: ({ reason }) => reason,
    cell: ({ reason, site }) =>
      site.state === 'offline' ? (
        <>
          last contact <LastContact site={site} />
          {reason && `; ${reason}`}
        </>
      ) : (
        reason
      ),
  },
];

export function ApplicationSites({ application }: { readonly application: LiveApplication }) {
  const names = new Set(application.services.map(({ name }) => name));
  const rows = sites.value.flatMap((site): ApplicationAtSite | [] => {
    const members = site.services.filter(
      ({ declaredAt, name }) => declaredAt === 'here' && names.has(name),
    );
    const [worst] = members
      .map((service) => ({ service, condition: conditionAtSite(service, site) }))
      .sort(
        (a, b) =>
          urgencyOf(b) - urgencyOf(a) || Number(isDone(a.service)) - Number(isDone(b.service)),
      );
    if (!worst) return [];
    const { name, reason } = worst.service;
    return {
      site,
      condition: site.state === 'online' ? worst.condition : siteCondition(site),
      version: findVersionAtSite(members),
      reason: reason && `${name}: ${reason}`,
    };
  });
  if (rows.length === 0) return null;
  return (
    <Section title="Sites">
      <Table
        label="sites"
        rows={rows.sort((a, b) => urgencyOf(b) - urgencyOf(a))}
        columns={COLUMNS}
        keyOf={({ site }) => site.name}
        isPaged
      />
    </Section>
  );
}

/** Completed services sort last, so that a site with a running one shows as running. */
function isDone({ state }: SiteServiceView): boolean {
  return state === 'COMPLETED';
}
