/** The page for one of this orchestrator's nodes, showing its resources and what it runs. */

import { isConnected } from '../../../../src/core/model/child-state.ts';
import { containerBackendOf } from '../../../../src/core/model/spec/runtime-names.ts';
import type { ChildView } from '../../../../src/core/model/views/views.ts';
import { DrainButton } from '../../actions/drain-button.tsx';
import { TerminalButton } from '../../actions/terminal-button.tsx';
import { Usage } from '../../charts/usage.tsx';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { Empty, Notice } from '../../components/states.tsx';
import { childCondition } from '../../state/health.ts';
import { children, chosen, events } from '../../state/live.ts';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { EventTable } from '../events/event-list.tsx';
import { InstanceTable } from '../instances/instance-list.tsx';
import { Reserved } from './capacity.tsx';
import { ConditionNotice } from './condition-notice.tsx';
import { labelsOf } from './labels.ts';
import { linkFacts } from './link-facts.ts';

export function NodePage({ name }: { readonly name: string }) {
  const node = children.value.find((child) => child.name === name && child.kind === 'node');
  if (node === undefined)
    return (
      <Page title={name}>
        <Empty title="This orchestrator has no such node">
          <a href={href('nodes')}>Show all nodes</a>
        </Empty>
      </Page>
    );
  const condition = childCondition(node);
  return (
    <Page
      title={name}
      badge={<Badge {...condition} />}
      actions={
        <>
          {may('nodes.shell') && <TerminalButton name={name} isNode />}
          {may('nodes.write') && <DrainButton child={node} />}
        </>
      }
    >
      {!isConnected(node) && (
        <Notice health={condition.health} title="The node is not connected">
          Check that tendril is running there and can reach this orchestrator:{' '}
          <code>tendril doctor</code>
        </Notice>
      )}
      {node.summary?.conditions?.map((one) => (
        <ConditionNotice key={one.type} condition={one} />
      ))}
      <Facts facts={factsOf(node)} />
      <Usage path={`/v1/readings/nodes/${encodeURIComponent(name)}`} />
      {may('services.read') && (
        <Section title="Instances">
          <InstanceTable instances={chosen.instances.value.filter(({ child }) => child === name)} />
        </Section>
      )}
      {may('system.read') && (
        <Section title="Events">
          <EventTable events={events.value.filter(({ subject }) => subject === `node/${name}`)} />
        </Section>
      )}
    </Page>
  );
}

function factsOf(node: ChildView) {
  const { summary, software, registeredAtMs, lastHeardMs } = node;
  const { architecture, runtimes, position } = summary?.groups[0] ?? {};
  const roundTripMs = summary?.roundTripMs;
  return {
    'CPU reserved': summary && <Reserved of={[node]} resource="cpuMilli" />,
    'Memory reserved': summary && <Reserved of={[node]} resource="memoryBytes" />,
    'Disk reserved': summary && <Reserved of={[node]} resource="diskBytes" />,
    Architecture: architecture,
    Runtimes: runtimes?.join(', '),
    Containers: summary?.groups.map(containerBackendOf)[0],
    Devices: summary?.devices
      ?.map(({ kind, path, user }) => `${kind} ${path} (${user ?? 'free'})`)
      .join(', '),
    Labels: labelsOf(node).join(', '),
    Position: position && `${position.latitude}, ${position.longitude}`,
    'Round trip': roundTripMs !== undefined && `${Math.round(roundTripMs)} ms`,
    ...linkFacts(node),
    Timeout: node.lostAfterMs !== undefined && `${Math.round(node.lostAfterMs / 1_000)} s`,
    Version: software,
    Age: <Age sinceMs={registeredAtMs} />,
    'Offline for': !isConnected(node) && lastHeardMs !== null && <Age sinceMs={lastHeardMs} />,
  };
}
