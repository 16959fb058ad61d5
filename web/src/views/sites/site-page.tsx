/** One site as its parent last knew it, so the page also works while the site is offline. */

import { problemsIn, ruleOf } from '../../../../src/core/model/conditions.ts';
import type { PairStatus } from '../../../../src/core/model/sites/pair.ts';
import type { SiteServiceView, SiteView } from '../../../../src/services/sites/core/schema.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { linkColumn, stateColumn } from '../../components/columns.tsx';
import { Columns, Facts, Page, Section } from '../../components/page.tsx';
import { Notice } from '../../components/states.tsx';
import { Table, type TableColumn } from '../../components/table.tsx';
import { type HealthCondition, isProblem } from '../../state/health.ts';
import { children, events, status } from '../../state/live.ts';
import { findSite } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { EventTable } from '../events/event-list.tsx';
import { Missing } from '../missing.tsx';
import { ConditionNotice } from '../nodes/condition-notice.tsx';
import { linkFacts } from '../nodes/link-facts.ts';
import { rolloutHref } from '../rollouts/rollouts.ts';
import { SiteData } from '../volumes/data-sections.tsx';
import { ReplaceLink } from '../volumes/replace-page.tsx';
import { JoinSteps } from './add-site.tsx';
import { RemoveSiteButton, RevokeSiteButton } from './remove-site.tsx';
import { ServiceAtSiteActions } from './service-at-site.tsx';
import { siteCondition } from './site-filter.ts';
import { conditionAtSite, LastContact, SiteLabels } from './site-parts.tsx';
import { SiteValues } from './site-values.tsx';

interface SiteProps {
  readonly site: SiteView;
}

export function SitePage({ name }: { readonly name: string }) {
  const site = findSite(name);
  // Lists have no pins.
  const details = usePolling<SiteView>(site ? `/v1/sites/${encodeURIComponent(name)}` : null).value;
  if (!site) return <Missing noun="site" name={name} view="sites" />;
  const hasJoined = site.state !== 'never-connected';
  const subjects = [`site/${name}`, `cluster/${name}`];
  return (
    <Page
      title={name}
      badge={<Badge {...siteCondition(site)} />}
      actions={
        <>
          {site.state === 'online' && (
            <a class="button" href={href('overview', '', name.split('/'))}>
              Open site dashboard
            </a>
          )}
          <ReplaceLink site={site} />
          <RevokeSiteButton site={site} />
          <RemoveSiteButton site={site} />
        </>
      }
    >
      <SiteNotices site={site} />
      {site.skippedServices?.map((skipped) => (
        <Notice
          key={skipped.name}
          health="warning"
          title={`${name} does not get the current version of ${skipped.name}`}
        >
          {skipped.reason}
        </Notice>
      ))}
      <Facts facts={factsOf(site, details?.pins)} />
      {hasJoined && may('services.read') && (
        <Section title="Services" actions={<AsOf site={site} />}>
          <Services site={site} />
        </Section>
      )}
      {hasJoined && may('services.read') && <SiteData site={name} />}
      <Columns>
        {hasJoined && (
          <Section title="Nodes" actions={<AsOf site={site} />}>
            <Nodes site={site} />
          </Section>
        )}
        <SiteValues site={name} />
      </Columns>
      {may('system.read') && (
        <Section title="Events">
          <EventTable events={events.value.filter(({ subject }) => subjects.includes(subject))} />
        </Section>
      )}
    </Page>
  );
}

function SiteNotices({ site }: SiteProps) {
  const { name, state, reason, failedTasks } = site;
  const { health } = siteCondition(site);
  if (state === 'never-connected')
    return (
      <Notice health={health} title={`${name} has not joined yet`}>
        <JoinSteps path={name} />
      </Notice>
    );
  if (reason === 'revoked')
    return (
      <Notice health={health} title={`${name} is revoked`}>
        Change the secrets that <code>tendril describe site {name}</code> lists.
      </Notice>
    );
  if (state === 'offline')
    return (
      <Notice health={health} title={`${name} is offline`}>
        {reason && <p>{reason}</p>}
        This page shows what the site last reported. If only its uplink is down, its services are
        still running, and it gets any changes when it reconnects.
      </Notice>
    );
  const conditions = problemsIn(children.value.find((child) => child.name === name)?.summary);
  const isExplained = conditions.some((one) => reason === `node ${one.node}: ${ruleOf(one).label}`);
  const hasReason = isProblem(health) || (site.health === 'healthy' && reason !== '');
  return (
    <>
      {hasReason && !isExplained && (
        <Notice health={isProblem(health) ? health : 'warning'} title="This site needs attention">
          {reason}
        </Notice>
      )}
      {conditions.map((one) => (
        <ConditionNotice key={`${one.node} ${one.type}`} condition={one} namesNode />
      ))}
      {failedTasks.map((task) => (
        <Notice key={task.run} health="warning" title={`Task ${task.name} failed`}>
          <a href={href('runs', task.run, name.split('/'))}>{task.run}</a>,{' '}
          <Age sinceMs={task.atMs} /> ago: {task.reason}
        </Notice>
      ))}
    </>
  );
}

function factsOf(site: SiteView, pins: SiteView['pins'] = []) {
  const { maintenanceWindows, region, timeZone, position } = site.spec;
  return {
    'Last contact': <LastContact site={site} />,
    'Tendril version': site.software,
    Pair: site.pair && <PairFacts pair={site.pair} isCurrent={site.state === 'online'} />,
    Region: region && <a href={href('', '', region.split('/'))}>{region}</a>,
    'Time zone': timeZone,
    'Maintenance windows': maintenanceWindows?.map(({ days, from, to }) => (
      <div key={`${days} ${from} ${to}`}>
        {days?.join(', ') ?? 'daily'} {from}–{to}
      </div>
    )),
    Pinned:
      pins.length > 0 &&
      pins.map(({ kind, name, version }) => (
        <div key={`${kind}/${name}`}>
          <a href={rolloutHref(kind, name)}>
            {name} to version {version}
          </a>
        </div>
      )),
    Position: position && `${position.latitude}, ${position.longitude}`,
    ...linkFacts(children.value.find(({ name }) => name === site.name) ?? site.spec),
    Labels:
      site.pendingLabels || Object.keys(site.labels).length > 0 ? (
        <SiteLabels site={site} />
      ) : (
        'none'
      ),
    Age: <Age sinceMs={site.createdAtMs} />,
  };
}

function PairFacts(props: { readonly pair: PairStatus; readonly isCurrent: boolean }) {
  const { active, sinceMs, standby, state, takeover } = props.pair;
  return (
    <>
      <div>
        {props.isCurrent ? (
          <>
            {state} for <Age sinceMs={sinceMs} />
          </>
        ) : (
          `${state} at the last contact`
        )}
      </div>
      <div class="muted">
        active: {active}, standby: {standby ?? 'none'}, takeover: {takeover}
      </div>
    </>
  );
}

function AsOf({ site }: SiteProps) {
  if (site.state === 'online') return null;
  return (
    <span class="muted">
      Last reported <LastContact site={site} />
    </span>
  );
}

function whereDeclared({ declaredAt }: SiteServiceView, site: SiteView): string {
  const places = {
    site: site.name,
    region: 'a region',
    here: status.value?.name ?? '',
    above: 'the parent',
  };
  return places[declaredAt];
}

function Services({ site }: SiteProps) {
  const columns: readonly TableColumn<SiteServiceView>[] = [
    {
      title: 'Service',
      width: '15%',
      value: ({ name }) => name,
      cell: (service) => {
        const link = serviceHref(service, site);
        return link ? <a href={link}>{service.name}</a> : service.name;
      },
    },
    {
      ...stateColumn((service: SiteServiceView) => conditionAtSite(service, site)),
      width: '8.5rem',
    },
    {
      title: 'Ready',
      width: '4.5rem',
      value: ({ ready, wanted }) => ready - wanted,
      cell: ({ ready, wanted }) => `${ready} of ${wanted}`,
    },
    { title: 'Version', width: '4.5rem', value: ({ version }) => version ?? '' },
    {
      title: 'Declared at',
      width: '6.5rem',
      isOptional: true,
      value: (one) => whereDeclared(one, site),
    },
    { title: 'Reason', wraps: true, value: ({ reason }) => reason },
    {
      title: 'Actions',
      width: '13rem',
      value: () => '',
      cell: (service) => <ServiceAtSiteActions site={site} service={service} />,
    },
  ];
  return (
    <>
      <Table
        label="services"
        rows={site.services}
        columns={site.state === 'online' ? columns : columns.slice(0, -1)}
        keyOf={({ declaredAt, name }) => `${declaredAt} ${name}`}
        isPaged
      />
      <Unlisted count={site.counts.services - site.services.length} />
    </>
  );
}

/** The service's page where it was declared, or null if that cannot be opened from here. */
function serviceHref({ declaredAt, name }: SiteServiceView, site: SiteView): string | null {
  if (declaredAt === 'here') return href('services', name);
  const isOpen = declaredAt === 'site' && site.state === 'online';
  return isOpen ? href('services', name, site.name.split('/')) : null;
}

function Nodes({ site }: SiteProps) {
  type Node = SiteView['nodes'][number];
  const isOnline = site.state === 'online';
  const conditionOf = ({ condition, state }: Node): HealthCondition =>
    isOnline
      ? {
          health: condition && state !== 'faulty' ? 'warning' : (NODE_HEALTH[state] ?? 'idle'),
          label: condition ?? state,
        }
      : { health: 'idle', label: `was ${state}` };
  const columns: readonly TableColumn<Node>[] = [
    isOnline
      ? linkColumn(
          'Node',
          ({ name }) => name,
          ({ name }) => href('nodes', name, site.name.split('/')),
        )
      : { title: 'Node', value: ({ name }) => name },
    { ...stateColumn(conditionOf), width: '12rem' },
  ];
  return (
    <>
      <Table label="nodes" rows={site.nodes} columns={columns} keyOf={({ name }) => name} />
      <Unlisted count={site.counts.nodes - site.nodes.length} />
    </>
  );
}

const NODE_HEALTH: Readonly<Record<string, HealthCondition['health']>> = {
  faulty: 'bad',
  ready: 'good',
  draining: 'busy',
  offline: 'bad',
};

function Unlisted({ count }: { readonly count: number }) {
  return count > 0 ? <p class="muted">The site's own dashboard lists {count} more.</p> : null;
}
