/** The first page of a fleet: its problems, and every site as the orchestrator last knew it. */

import { useMemo } from 'preact/hooks';
import type { SiteView } from '../../../../src/services/sites/core/schema.ts';
import { shownStateOf } from '../../../../src/services/sites/core/site-health.ts';
import { Badge, HealthIcon } from '../../components/badge.tsx';
import { Page } from '../../components/page.tsx';
import { Empty } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { severityOf } from '../../state/health.ts';
import { children, compareNames } from '../../state/live.ts';
import { sites } from '../../state/places.ts';
import { href, query, setQuery } from '../../state/router.ts';
import { ProblemList } from '../problems/problem-list.tsx';
import { useProblems } from '../problems/problems.ts';
import { AddSiteButton } from './add-site.tsx';
import {
  filterSites,
  labelsOfSite,
  rankOfSite,
  SITE_STATES,
  siteCondition,
} from './site-filter.ts';
import { conditionAtSite, LastContact, SiteLabels } from './site-parts.tsx';
import { WaitingMachines } from './waiting-machines.tsx';

const SERVICES_SHOWN = 4;
/** These counts are shown even if they are zero, so that the usual ones keep their places. */
const ALWAYS_COUNTED = ['failed', 'offline', 'degraded', 'updating', 'healthy'];

const COLUMNS: readonly TableColumn<SiteView>[] = [
  {
    title: 'Site',
    width: '23%',
    wraps: true,
    value: ({ name }) => name,
    cell: (site) => (
      <>
        <a class="site-name" href={href('sites', site.name)}>
          {site.name}
        </a>
        <SiteLabels site={site} />
      </>
    ),
  },
  {
    title: 'Health',
    wraps: true,
    value: rankOfSite,
    cell: (site) => (
      <>
        <Badge {...siteCondition(site)} />
        {site.reason !== 'has not joined' && <p class="muted">{site.reason}</p>}
      </>
    ),
  },
  {
    title: 'Services',
    width: '25%',
    wraps: true,
    value: ({ counts }) => counts.readyServices - counts.services,
    cell: (site) => <Services site={site} />,
  },
  {
    title: 'Nodes',
    width: '4.5rem',
    isOptional: true,
    value: (site) => onlineNodes(site) - site.counts.nodes,
    cell: (site) => site.counts.nodes > 0 && `${onlineNodes(site)} of ${site.counts.nodes}`,
  },
  { title: 'Tendril', width: '5rem', isOptional: true, value: ({ software }) => software },
  {
    title: 'Last contact',
    width: '7.5rem',
    value: ({ state, offlineSinceMs }) =>
      state === 'online' ? -Number.MAX_VALUE : -(offlineSinceMs ?? 0),
    cell: (site) => <LastContact site={site} />,
  },
];

function onlineNodes({ counts, state }: SiteView): number {
  return state === 'online' ? counts.onlineNodes : 0;
}

export function SiteList() {
  const problems = useProblems();
  const all = sites.value;
  const filters = query.value;
  const matching = useMemo(
    () => filterSites(all, filters.get('q') ?? '', filters.getAll('label')),
    [all, filters],
  );
  const state = filters.get('state') ?? '';
  const shown = state === '' ? matching : matching.filter((site) => shownStateOf(site) === state);
  return (
    <Page title="Sites" actions={<AddSiteButton />}>
      <ProblemList problems={problems} />
      {all.length === 0 ? (
        <NoSites />
      ) : (
        <div class="site-list">
          <Counts matching={matching} chosen={state} />
          <Table
            label="sites"
            rows={shown}
            columns={COLUMNS}
            keyOf={({ name }) => name}
            isPaged
            toolbar={<Filters shown={shown.length} />}
            empty={
              <Empty title="No site matches these filters">
                <a href={href('sites')}>Show all sites</a>
              </Empty>
            }
          />
        </div>
      )}
      <WaitingMachines />
    </Page>
  );
}

function NoSites() {
  const hasNodes = children.value.some(({ kind }) => kind === 'node');
  return (
    <Empty title="No sites yet">
      A site is a place with its own machines, such as a shop, that keeps running while it is
      offline. {hasNodes && <a href={href('nodes')}>Show the nodes of this orchestrator</a>}
    </Empty>
  );
}

function Services({ site }: { readonly site: SiteView }) {
  const worstFirst = site.services
    .map((service) => ({ service, ...conditionAtSite(service, site) }))
    .sort((a, b) => severityOf(b.health) - severityOf(a.health));
  const more = site.counts.services - SERVICES_SHOWN;
  return (
    <span class="site-services">
      {worstFirst.slice(0, SERVICES_SHOWN).map(({ service, health, label }, at) => (
        <span key={at} class="badge" title={label}>
          <HealthIcon health={health} label={label} />
          {service.name}
          {service.version !== null && <span class="muted">v{service.version}</span>}
        </span>
      ))}
      {more > 0 && <span class="muted">+{more} more</span>}
    </span>
  );
}

interface CountsProps {
  /** The sites that pass the other filters. */
  readonly matching: readonly SiteView[];
  readonly chosen: string;
}

function Counts({ matching, chosen }: CountsProps) {
  const counted = Object.entries(SITE_STATES)
    .map(([state, condition]) => ({
      state,
      condition,
      count: matching.filter((site) => shownStateOf(site) === state).length,
    }))
    .filter(({ state, count }) => count > 0 || state === chosen || ALWAYS_COUNTED.includes(state));
  return (
    <fieldset class="counts" aria-label="Filter by health">
      {[{ state: '', condition: null, count: matching.length }, ...counted].map(
        ({ state, condition, count }) => (
          <button
            key={state}
            type="button"
            class={count === 0 ? 'muted' : ''}
            aria-pressed={state === chosen}
            onClick={() => setQuery('state', state === chosen ? [] : [state])}
          >
            <strong>{count.toLocaleString('en')}</strong>{' '}
            {condition ? <Badge {...condition} /> : 'all'}
          </button>
        ),
      )}
    </fieldset>
  );
}

function Filters({ shown }: { readonly shown: number }) {
  const all = sites.value;
  const known = useMemo(() => [...new Set(all.flatMap(labelsOfSite))].sort(compareNames), [all]);
  const chosen = [...new Set(query.value.getAll('label'))];
  const offered = known.filter((label) => !chosen.includes(label));
  return (
    <div class="filter site-filters">
      <input
        type="search"
        aria-label="Search sites"
        placeholder="Search sites"
        value={query.value.get('q') ?? ''}
        onInput={({ currentTarget }) => setQuery('q', [currentTarget.value])}
      />
      {offered.length > 0 && (
        <select
          aria-label="Filter by label"
          value=""
          onChange={({ currentTarget }) => setQuery('label', [...chosen, currentTarget.value])}
        >
          <option value="">Label</option>
          {offered.map((label) => (
            <option key={label}>{label}</option>
          ))}
        </select>
      )}
      {chosen.map((label) => (
        <button
          key={label}
          type="button"
          class="chosen-label"
          aria-label={`Remove the filter ${label}`}
          onClick={() =>
            setQuery(
              'label',
              chosen.filter((other) => other !== label),
            )
          }
        >
          {label} ×
        </button>
      ))}
      <span class="muted actions" role="status">
        {shown < all.length && `${shown.toLocaleString('en')} of `}
        {all.length.toLocaleString('en')} {all.length === 1 ? 'site' : 'sites'}
      </span>
    </div>
  );
}
