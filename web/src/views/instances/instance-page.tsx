/** One instance. */
import type { InstanceView } from '../../../../src/core/model/views.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { Empty, Notice } from '../../components/states.tsx';
import { instanceCondition } from '../../state/health.ts';
import { events, instances } from '../../state/live.ts';
import { href, nodeHref } from '../../state/router.ts';
import { EventTable } from '../events/event-list.tsx';

export function InstancePage({ name }: { readonly name: string }) {
  const instance = instances.value.find(({ id }) => id === name);
  return (
    <Page title={name} badge={instance && <Badge {...instanceCondition(instance)} />}>
      {instance === undefined && <Empty title="This instance has ended, or has never existed" />}
      {instance?.reason && (
        <Notice health={instanceCondition(instance).health} title={instance.reason} />
      )}
      {instance && <Facts facts={factsOf(instance)} />}
      <Section title="Events">
        <EventTable events={events.value.filter(({ subject }) => subject === `instance/${name}`)} />
      </Section>
    </Page>
  );
}

function factsOf(instance: InstanceView) {
  const { service, node, generation, endpoints, restarts, lastFailure, replaces } = instance;
  return {
    Service: <a href={href('services', service)}>{service}</a>,
    Node: node && <a href={nodeHref(node)}>{node}</a>,
    Version: generation,
    Endpoints: endpoints.map(({ name, address, port }) => `${name} ${address}:${port}`).join(', '),
    Restarts: restarts,
    'Last failure': lastFailure?.reason,
    Replaces: replaces,
    Age: <Age sinceMs={instance.createdAtMs} />,
  };
}
