/** One instance with its output. The page remains useful after the instance has ended. */

import { formatEndpoint, isOfService, locateInstance } from '../../../../src/cli/texts/services.ts';
import { namespaceOfId } from '../../../../src/core/base/namespaces.ts';
import type { InstanceView } from '../../../../src/core/model/views/views.ts';
import { Command } from '../../actions/command.tsx';
import { InstanceActions } from '../../actions/instance-actions.tsx';
import { Logs } from '../../actions/logs.tsx';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { Notice, StateNotice } from '../../components/states.tsx';
import { instanceCondition } from '../../state/health.ts';
import { events, instances, services } from '../../state/live.ts';
import { clusterHref, nameAtSite, nodeHref } from '../../state/places.ts';
import { href } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { EventTable } from '../events/event-list.tsx';
import { Missing } from '../missing.tsx';
import { isUnplaced } from '../services/unplaced.ts';
import { WhyUnplaced } from '../services/why-unplaced.tsx';

export function InstancePage({ name: id }: { readonly name: string }) {
  const instance = instances.value.find((one) => one.id === id);
  const history = events.value.filter(({ subject }) => subject === `instance/${id}`);
  if (!instance && history.length === 0)
    return <Missing noun="instance" name={id} view="instances" />;
  return (
    <Page
      title={id}
      badge={
        instance ? (
          <Badge {...instanceCondition(instance)} />
        ) : (
          <Badge health="idle" label="ended" />
        )
      }
      actions={instance && <InstanceActions instance={instance} />}
    >
      {instance ? <Present instance={instance} /> : <Ended id={id} />}
      {instance?.child !== null && may('logs.read', namespaceOfId(id)) && (
        <Section title="Logs" actions={<Command words={['logs', id, '-f']} />}>
          <Logs id={id} revision={`${instance?.state} ${instance?.restarts}`} />
        </Section>
      )}
      <Section title="Events">
        <EventTable events={history} />
      </Section>
    </Page>
  );
}

function Present({ instance }: { readonly instance: InstanceView }) {
  const { id, service, child, node, reason, lastFailure, replaces, endpoints } = instance;
  const place = locateInstance(instance);
  const facts = {
    Service: <a href={href('services', service)}>{service}</a>,
    Version: instance.generation,
    Site: place.site && <a href={clusterHref(place.site)}>{place.site}</a>,
    Node: child === null ? 'none yet' : node && <a href={nodeHref(node)}>{place.node}</a>,
    'At its site': child !== null && child !== node && (
      <a href={href('services', nameAtSite(child, service), [child])}>
        {service} at {child}
      </a>
    ),
    ...Object.fromEntries(
      endpoints.map((endpoint) => [`Port ${endpoint.name}`, formatEndpoint(endpoint)]),
    ),
    Variant: instance.variant,
    Restarts: instance.restarts,
    'Exit code': instance.exitCode,
    Replaces: replaces && <a href={href('instances', replaces)}>{replaces}</a>,
    Successor: successorLink(id),
    Age: <Age sinceMs={instance.createdAtMs} />,
  };
  return (
    <>
      <WhyUnplaced instances={[instance]} />
      {reason !== '' && !isUnplaced(instance) && (
        <StateNotice subject="This instance" {...instanceCondition(instance)} reason={reason} />
      )}
      {instance.migration?.phase === 'failed' && (
        <Notice health="warning" title="The live migration failed">
          {instance.migration.problem}
        </Notice>
      )}
      {lastFailure && (
        <Notice health="warning" title="This instance has failed before">
          <Age sinceMs={lastFailure.atMs} /> ago: {lastFailure.reason}
        </Notice>
      )}
      <Facts facts={facts} />
    </>
  );
}

function Ended({ id }: { readonly id: string }) {
  const service = services.value.find((one) => isOfService(`instance/${id}`, one));
  const facts = {
    Service: service ? <a href={href('services', service.name)}>{service.name}</a> : 'deleted',
    Successor: successorLink(id),
  };
  return <Facts facts={facts} />;
}

function successorLink(id: string) {
  const successor = instances.value.find(({ replaces }) => replaces === id);
  return successor && <a href={href('instances', successor.id)}>{successor.id}</a>;
}
