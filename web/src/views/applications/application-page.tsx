/** One application: its problems first, then its rollout, services, sites, members and history. */
import { fullName, namespaceOf } from '../../../../src/core/base/namespaces.ts';
import { formatLabels } from '../../../../src/core/kinds/kind.ts';
import { Age } from '../../components/age.tsx';
import { Badge } from '../../components/badge.tsx';
import { Facts, Page, Section } from '../../components/page.tsx';
import { Notice, StateNotice } from '../../components/states.tsx';
import { Table } from '../../components/table.tsx';
import { serviceCondition } from '../../state/health.ts';
import { applications, services } from '../../state/live.ts';
import { href } from '../../state/router.ts';
import { Missing } from '../missing.tsx';
import { QuestionButtons } from '../questions/question-buttons.tsx';
import { RolloutSection, useRollout } from '../rollouts/rollout-section.tsx';
import { SERVICE_COLUMNS } from '../services/service-list.tsx';
import { ApplicationData } from '../volumes/data-sections.tsx';
import { ApplicationActions } from './application-actions.tsx';
import { ApplicationSites } from './application-sites.tsx';
import { GitSourceSection } from './git-source.tsx';
import { ApplicationHistory } from './history.tsx';
import {
  describeReadyServices,
  type LiveApplication,
  withLiveServices,
} from './live-application.ts';

interface ApplicationProps {
  readonly application: LiveApplication;
}

export function ApplicationPage({ name }: { readonly name: string }) {
  const view = applications.value.find((one) => one.name === name);
  const rollout = useRollout('Application', view?.owner === 'user' ? name : null);
  if (!view) return <Missing noun="application" name={name} view="applications" />;
  const application = withLiveServices(view, services.value);
  const facts = {
    'Services ready': describeReadyServices(application),
    // A site numbers only the versions that have worked there.
    Version: view.version > 0 && view.version,
    Labels: formatLabels(view.labels),
    Age: <Age sinceMs={view.createdAtMs} />,
  };
  return (
    <Page
      title={name}
      badge={<Badge {...serviceCondition(application)} />}
      actions={
        <>
          <QuestionButtons kind="application" name={name} />
          <ApplicationActions application={application} />
        </>
      }
    >
      <ApplicationNotices application={application} />
      <Facts facts={facts} />
      <RolloutSection {...rollout} />
      {view.owner === 'user' && <GitSourceSection name={name} />}
      <Section title="Services">
        <Table
          label="services"
          rows={application.services}
          columns={SERVICE_COLUMNS}
          keyOf={(one) => one.name}
          isPaged
        />
      </Section>
      {view.owner === 'user' && (
        <ApplicationSites application={application} rollout={rollout.value} />
      )}
      <ApplicationData name={name} />
      <OtherMembers application={application} />
      <Section title="History">
        <ApplicationHistory application={application} />
      </Section>
    </Page>
  );
}

function ApplicationNotices({ application }: ApplicationProps) {
  const { failedUpdate, owner, reason } = application;
  return (
    <>
      {reason !== '' && (
        <StateNotice
          subject="This application"
          {...serviceCondition(application)}
          reason={reason}
        />
      )}
      {failedUpdate && (
        <Notice health="bad" title={`Version ${failedUpdate.generation} failed`}>
          {failedUpdate.reason}. The application was rolled back.
        </Notice>
      )}
      {owner === 'parent' && (
        <Notice health="idle" title="This application is managed by the parent">
          Change it there. The history below has this site's own version numbers.
        </Notice>
      )}
    </>
  );
}

/** The members that are not services. The API omits the kinds that the user may not read. */
function OtherMembers({ application: { name, spec } }: ApplicationProps) {
  const members = spec.resources.filter(({ kind }) => kind !== 'Service');
  if (members.length === 0) return null;
  const facts = [...new Set(members.map(({ kind }) => kind))].map((kind) => [
    `${kind}s`,
    members
      .filter((one) => one.kind === kind)
      .map(({ metadata }) => (
        <div key={metadata.name}>
          {kind === 'Task' ? (
            <a href={href('tasks', fullName(metadata.name, namespaceOf(name)))}>{metadata.name}</a>
          ) : (
            metadata.name
          )}
        </div>
      )),
  ]);
  return (
    <Section title="Other resources">
      <Facts facts={Object.fromEntries(facts)} />
    </Section>
  );
}
