/** Lists the sites of an application, each with the service that needs attention most. */
import type { RolloutView } from '../../../../src/core/model/rollouts/view-schema.ts';
import { Section } from '../../components/page.tsx';
import { instances } from '../../state/live.ts';
import { rowsOfService, SiteTable, type SiteTableRow, urgencyOf } from '../services/site-table.tsx';
import type { LiveApplication } from './live-application.ts';

interface ApplicationSitesProps {
  readonly application: LiveApplication;
  readonly rollout: RolloutView | null;
}

export function ApplicationSites({ application, rollout }: ApplicationSitesProps) {
  const byService = Map.groupBy(instances.value, ({ service }) => service);
  const members = application.services.flatMap((service) =>
    rowsOfService(service, byService.get(service.name) ?? []).map((row) => ({
      ...row,
      reason: row.reason && `${service.name}: ${row.reason}`,
    })),
  );
  const rows = [...Map.groupBy(members, ({ path }) => path).values()].flatMap((all) => {
    const [worst] = all.toSorted(
      (a, b) => urgencyOf(b) - urgencyOf(a) || Number(isDone(a)) - Number(isDone(b)),
    );
    const sum = (key: 'ready' | 'wanted') =>
      all.reduce((total, row) => total + (isDone(row) ? 0 : row[key]), 0);
    // The rollout says which release a site runs, because its members may differ.
    return worst ? { ...worst, ready: sum('ready'), wanted: sum('wanted'), version: '' } : [];
  });
  return (
    <Section title="Sites">
      <SiteTable rows={rows} rollout={rollout} history={application.versions} />
    </Section>
  );
}

/** Completed services sort last, so that a site with a running one shows as running. */
function isDone({ condition }: SiteTableRow): boolean {
  return condition.label === 'completed';
}
