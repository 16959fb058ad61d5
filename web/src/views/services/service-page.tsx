/** One service: its problems first, then its users, sites, versions, instances and events. */

import { namespaceOf } from '../../../../src/core/base/namespaces.ts';
import { parentKey, splitServiceKey } from '../../../../src/core/base/parent-key.ts';
import { runtimesOf } from '../../../../src/core/model/spec/runtime-names.ts';
import { ServiceScaling } from './scaling.tsx';
import './services.css';
import { readableBytes, readableCpu } from '../../../../src/cli/output/amounts.ts';
import { isOfService } from '../../../../src/cli/texts/services.ts';
import { formatLabels } from '../../../../src/core/kinds/kind.ts';
import type {
  InstanceView,
  ServiceView,
  VersionView,
} from '../../../../src/core/model/views/views.ts';
import { ServiceActions } from '../../actions/service-actions.tsx';
import { usePolling } from '../../api/use-polling.ts';
import { Usage } from '../../charts/usage.tsx';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { Notice, StateNotice } from '../../components/states.tsx';
import { formatAddress } from '../../state/address.ts';
import { serviceCondition } from '../../state/health.ts';
import { events, instances, services } from '../../state/live.ts';
import { clusterPath, href } from '../../state/router.ts';
import { may } from '../../state/user.ts';
import { EventTable } from '../events/event-list.tsx';
import { InstanceTable } from '../instances/instance-list.tsx';
import { Missing } from '../missing.tsx';
import { QuestionButtons } from '../questions/question-buttons.tsx';
import { RolloutSection, useRollout } from '../rollouts/rollout-section.tsx';
import { ServiceAddresses, ServiceCertificates } from './published.tsx';
import { rowsOfService, SiteTable } from './site-table.tsx';
import { isUnplaced } from './unplaced.ts';
import { ServiceUsers } from './users.tsx';
import { VersionTable } from './version-table.tsx';
import { WhyUnplaced } from './why-unplaced.tsx';

export function ServicePage({ name }: { readonly name: string }) {
  const service = services.value.find((one) => one.name === name);
  const isOwn = service?.owner === 'user';
  const versionsPath = isOwn ? `/v1/services/${encodeURIComponent(name)}/versions` : null;
  const versions = usePolling<{ items: VersionView[] }>(versionsPath).value?.items ?? [];
  const rollout = useRollout('Service', isOwn && !service.application ? name : null);
  if (!service) return <Missing noun="service" name={name} view="services" />;
  const mayChange = may('services.write', namespaceOf(splitServiceKey(name).name));
  const { application } = service;
  const own = instances.value.filter((one) => one.service === name);
  return (
    <Page
      title={name}
      badge={<Badge {...serviceCondition(service)} />}
      actions={
        <>
          <QuestionButtons kind="service" name={name} />
          {mayChange && <ServiceActions service={service} versions={versions} />}
        </>
      }
    >
      <WhyUnplaced instances={own} />
      <ServiceNotices service={service} instances={own} />
      <Facts
        facts={{
          Application: application && <a href={href('applications', application)}>{application}</a>,
          ...factsOf(service),
        }}
      />
      <RolloutSection {...rollout} />
      {service.spec.selfOrganising && <ServiceUsers service={service} instances={own} />}
      <ServiceAddresses ports={service.openPorts} />
      {isOwn && service.spec.publish.some(({ tls }) => tls) && <ServiceCertificates {...service} />}
      <Section title="Sites">
        <SiteTable
          rows={rowsOfService(service, own)}
          rollout={rollout.value}
          history={versions.map((one) => ({ ...one, version: one.generation }))}
          hasLifecycle
        />
      </Section>
      <ServiceScaling service={service} />
      {isOwn && (
        <Section title="Versions">
          <VersionTable versions={versions} instances={own} />
        </Section>
      )}
      <Section title="Instances">
        <InstanceTable instances={own} />
      </Section>
      <Usage path={`/v1/readings/services/${encodeURIComponent(name)}`} />
      <Section title="Events">
        <EventTable events={events.value.filter(({ subject }) => isOfService(subject, service))} />
      </Section>
    </Page>
  );
}

interface ServiceNoticesProps {
  readonly service: ServiceView;
  readonly instances: readonly InstanceView[];
}

function ServiceNotices({ service, instances }: ServiceNoticesProps) {
  const { owner, reason, failedUpdate } = service;
  const isExplained = instances.some((one) => isUnplaced(one) && one.reason === reason);
  const isIdle = service.phase === 'RUNNING' && service.wanted === 0;
  const condition = isIdle
    ? ({ health: 'idle', label: 'idle' } as const)
    : serviceCondition(service);
  const above = clusterPath.value.slice(0, -1);
  const { level, name: declared } = splitServiceKey(service.name);
  const name = level > 1 ? parentKey(declared, level - 1) : declared;
  const atParent = { clusters: above, view: 'services', name };
  return (
    <>
      {reason !== '' && !isExplained && (
        <StateNotice subject="This service" {...condition} reason={reason} />
      )}
      {failedUpdate && (
        <Notice health="bad" title={`Version ${failedUpdate.generation} failed`}>
          {failedUpdate.reason}. The service was rolled back to the previous version.
        </Notice>
      )}
      {owner === 'parent' && (
        <Notice health="idle" title="This service is managed by the parent">
          Change it there
          {clusterPath.value.length > 0 && (
            <>
              : <a href={formatAddress(atParent)}>{declared}</a>
            </>
          )}
          .
        </Notice>
      )}
    </>
  );
}

function factsOf({ spec, running, wanted, generation, labels, createdAtMs }: ServiceView) {
  const { cpu, memory } = spec.resources;
  return {
    Ready: `${running} of ${wanted}`,
    Version: generation,
    Runtime: runtimesOf(spec),
    Image: spec.runtime === 'container' && spec.image,
    Priority: spec.priority,
    'CPU per instance': readableCpu(cpu * 1000),
    'Memory per instance': memory !== undefined && readableBytes(memory),
    Labels: formatLabels(labels),
    Age: <Age sinceMs={createdAtMs} />,
  };
}
