/** Finds the commits that a site runs, from the versions of the services that it has reported. */
import type { OrchestratorState } from '../../../core/orchestrator/state/state.ts';
import type { SiteView } from '../../sites/core/schema.ts';
import { historyOf } from './records.ts';

/** Undefined below a region, because such a site reports the region's version numbers. */
export function findSiteCommits(
  state: OrchestratorState,
  { name: site, services }: Pick<SiteView, 'name' | 'services'>,
): SiteView['commits'] {
  const assigned = new Set(state.instancesOn(site).map(({ service }) => service));
  const runningVersionOf = (key: string) =>
    services.find(({ declaredAt, name }) => declaredAt === 'here' && name === key)?.version ?? 0;
  const applications = [...assigned].flatMap((key) => state.services.get(key)?.application ?? []);
  const commits = [...new Set(applications)].sort().flatMap((application) => {
    const { commit } =
      historyOf(state, application).findLast(({ generations }) => {
        const own = Object.entries(generations).filter(([key]) => assigned.has(key));
        return own.length > 0 && own.every(([key, wanted]) => runningVersionOf(key) >= wanted);
      }) ?? {};
    return commit ? { name: application, commit } : [];
  });
  return commits.length > 0 ? commits : undefined;
}
