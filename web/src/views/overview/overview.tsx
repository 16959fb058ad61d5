/** An orchestrator's landing page, which shows its problems, its totals and where its nodes are. */
import './overview.css';
import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { isConnected } from '../../../../src/core/model/child-state.ts';
import type { ChildView } from '../../../../src/core/model/views/views.ts';
import { Usage } from '../../charts/usage.tsx';
import { Badge, HealthIcon } from '../../components/badge.tsx';
import { Meter } from '../../components/meter.tsx';
import { Columns, Page, Section } from '../../components/page.tsx';
import { Notice } from '../../components/states.tsx';
import { children, chosen, status } from '../../state/live.ts';
import { clusterPath, href } from '../../state/router.ts';
import { may, user } from '../../state/user.ts';
import { EventTable } from '../events/event-list.tsx';
import { capacityOf, formatAmount } from '../nodes/capacity.tsx';
import { NoNodes } from '../nodes/node-list.tsx';
import { useNodes } from '../nodes/use-nodes.ts';
import { findProblems, type OpenProblem } from './problems.ts';
import { SiteMap, siteMarks } from './site-map.tsx';
import { Tree } from './tree.tsx';

const RECENT_EVENTS = 6;
const PROBLEMS_SHOWN = { atFirst: 4, atMost: 200 };

export function Overview() {
  const nodes = useNodes();
  const own = children.value;
  const clusters = useMemo(() => own.filter(({ kind }) => kind === 'cluster'), [own]);
  const marks = useMemo(() => siteMarks(clusters, nodes.items), [clusters, nodes]);
  const parent = status.value?.parent ?? null;
  const problems = findProblems({
    parent,
    services: chosen.services.value,
    instances: chosen.instances.value,
    clusters,
    nodes,
  });
  const count = `${problems.length} ${problems.length === 1 ? 'problem' : 'problems'}`;
  const health = problems[0]?.health;
  return (
    <Page
      title={clusterPath.value.at(-1) ?? status.value?.name ?? 'Overview'}
      badge={<Badge health={health ?? 'good'} label={health ? count : 'No problems'} />}
    >
      {user.value?.roles.length === 0 && (
        <Notice health="warning" title="You have no role here">
          Ask an administrator for a role binding.
        </Notice>
      )}
      {problems.length > 0 && <Problems problems={problems} />}
      <Totals clusters={clusters} nodes={nodes.items} />
      <Columns>
        {(own.length > 0 || may('nodes.read')) && (
          <Section title="Tree">
            {own.length > 0 ? <Tree clusters={clusters} nodes={nodes.items} /> : <NoNodes />}
            {own.length > 0 && marks.length === 0 && (
              <p class="muted">
                For a map, start nodes with <code>--position LATITUDE,LONGITUDE</code>.
              </p>
            )}
          </Section>
        )}
        {marks.length > 0 && (
          <Section title="Map">
            <SiteMap marks={marks} nodes={nodes.items} />
          </Section>
        )}
      </Columns>
      {may('nodes.read') && <Usage path="/v1/readings" />}
      <Section title="Recent events" actions={<a href={href('events')}>All events</a>}>
        <EventTable events={chosen.events.value.slice(-RECENT_EVENTS)} />
      </Section>
    </Page>
  );
}

function Problems({ problems }: { readonly problems: readonly OpenProblem[] }) {
  const [limit, setLimit] = useState(PROBLEMS_SHOWN.atFirst);
  const hidden = problems.length - limit;
  return (
    <ul class="problems" aria-label="Problems">
      {problems.slice(0, limit).map(({ health, title, detail, href }) => (
        <li key={title} class={health}>
          <a href={href}>
            <HealthIcon health={health} />
            <strong>{title}</strong> <span class="muted">{detail}</span>
          </a>
        </li>
      ))}
      {hidden > 0 && (
        <li>
          <button
            type="button"
            class="quiet"
            onClick={() => setLimit(limit + PROBLEMS_SHOWN.atMost)}
          >
            {hidden} more
          </button>
        </li>
      )}
    </ul>
  );
}

interface TotalsProps {
  readonly clusters: readonly ChildView[];
  readonly nodes: readonly ChildView[];
}

function Totals({ clusters, nodes }: TotalsProps) {
  const all = chosen.services.value;
  const sum = (field: 'running' | 'wanted') => all.reduce((total, one) => total + one[field], 0);
  const connected = children.value.filter((child) => isConnected(child) && child.state !== 'used');
  const reserved = (title: string, resource: 'cpuMilli' | 'memoryBytes') => {
    const { reserved, total, ratio } = capacityOf(connected, resource);
    return (
      <Total
        title={title}
        part={formatAmount(reserved, resource)}
        whole={formatAmount(total, resource)}
      >
        <Meter ratio={ratio}> </Meter>
      </Total>
    );
  };
  return (
    <div class="totals">
      {clusters.length > 0 && (
        <Total
          title="Clusters connected"
          part={clusters.filter(isConnected).length}
          whole={clusters.length}
        />
      )}
      <Total title="Nodes connected" part={nodes.filter(isConnected).length} whole={nodes.length} />
      {may('services.read') && (
        <>
          <Total
            title="Services complete"
            part={
              all.filter(({ phase, running, wanted }) => running >= wanted && phase !== 'REQUESTED')
                .length
            }
            whole={all.length}
          />
          <Total title="Instances ready" part={sum('running')} whole={sum('wanted')} />
        </>
      )}
      {reserved('CPU reserved', 'cpuMilli')}
      {reserved('Memory reserved', 'memoryBytes')}
    </div>
  );
}

interface TotalProps {
  readonly title: string;
  readonly part: number | string;
  readonly whole: number | string;
  readonly children?: ComponentChildren;
}

function Total({ title, part, whole, children }: TotalProps) {
  return (
    <div class="card">
      <div class="muted">{title}</div>
      <strong>{part.toLocaleString('en')}</strong>{' '}
      <span class="muted">of {whole.toLocaleString('en')}</span>
      {children}
    </div>
  );
}
