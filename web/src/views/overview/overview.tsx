/** An orchestrator's problems, its totals and where its nodes are. */

import { AddSiteButton } from '../sites/add-site.tsx';
import { WaitingMachines } from '../sites/waiting-machines.tsx';
import { PendingKeys } from './pending-keys.tsx';
import './overview.css';
import type { ComponentChildren } from 'preact';
import { useMemo } from 'preact/hooks';
import { isConnected } from '../../../../src/core/model/child-state.ts';
import { Usage } from '../../charts/usage.tsx';
import { Meter } from '../../components/meter.tsx';
import { Columns, Page, Section } from '../../components/page.tsx';
import { Notice } from '../../components/states.tsx';
import { children, chosen, status } from '../../state/live.ts';
import { sites } from '../../state/places.ts';
import { clusterPath, href } from '../../state/router.ts';
import { may, user } from '../../state/user.ts';
import { EventTable } from '../events/event-list.tsx';
import { capacityOf, formatAmount } from '../nodes/capacity.tsx';
import { NoNodes } from '../nodes/node-list.tsx';
import { useNodes } from '../nodes/use-nodes.ts';
import { ProblemCount, ProblemList } from '../problems/problem-list.tsx';
import { useProblems } from '../problems/problems.ts';
import { SiteMap, siteMarks } from './site-map.tsx';
import { Tree } from './tree.tsx';

const RECENT_EVENTS = 6;

export function Overview() {
  const nodes = useNodes();
  const own = children.value;
  const clusters = useMemo(() => own.filter(({ kind }) => kind === 'cluster'), [own]);
  const marks = useMemo(() => siteMarks(clusters, nodes.items), [clusters, nodes]);
  const problems = useProblems(nodes);
  const isEmpty = own.length === 0 && chosen.services.value.length === 0;
  return (
    <Page
      title={clusterPath.value.at(-1) ?? status.value?.name ?? 'Overview'}
      badge={<ProblemCount problems={problems} />}
      actions={clusterPath.value.length === 0 && <AddSiteButton />}
    >
      {user.value?.roles.length === 0 && (
        <Notice health="warning" title="You have no role here">
          Ask an administrator for a role binding.
        </Notice>
      )}
      <ProblemList problems={problems} />
      {sites.value.length === 0 && <WaitingMachines />}
      <PendingKeys />
      {!isEmpty && <Totals {...nodes} />}
      <Columns>
        {(own.length > 0 || may('nodes.read')) && (
          <Section title="Sites and nodes">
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
      {!isEmpty && may('nodes.read') && <Usage path="/v1/readings" />}
      <Section title="Recent events" actions={<a href={href('events')}>All events</a>}>
        <EventTable events={chosen.events.value.slice(-RECENT_EVENTS)} />
      </Section>
    </Page>
  );
}

function Totals({ items: nodes, isLoading }: ReturnType<typeof useNodes>) {
  const joined = sites.value.filter(({ state }) => state !== 'never-connected');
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
      {joined.length > 0 && (
        <Total
          title="Sites online"
          part={joined.filter(({ state }) => state === 'online').length}
          whole={joined.length}
        />
      )}
      <Total
        title="Nodes online"
        part={isLoading ? '…' : nodes.filter(isConnected).length}
        whole={isLoading ? '…' : nodes.length}
      />
      {may('services.read') && (
        <>
          <Total
            title="Services ready"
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
