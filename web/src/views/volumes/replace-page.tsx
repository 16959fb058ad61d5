/**
 * Guides the replacement of a site's dead box (docs/how-to/lost-boxes.md). The step follows from
 * the orchestrator's state, so a reload or a colleague continues at the same point.
 */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { formatDuration } from '../../../../src/core/base/duration.ts';
import type { VolumeView } from '../../../../src/core/model/views/views.ts';
import {
  chooseJoinUrl,
  formatInstallCommand,
  isAtLearner,
} from '../../../../src/features/install/core/join-command.ts';
import type { InstallerView } from '../../../../src/features/install/core/schema.ts';
import {
  describeReplacement,
  REPLACEMENT_TOKEN_MS,
  whyNotReplace,
} from '../../../../src/services/sites/core/replacement.ts';
import type { SiteView } from '../../../../src/services/sites/core/schema.ts';
import { ActionDialog, type Closable, DialogButton } from '../../actions/action-dialog.tsx';
import { revokeSite } from '../../actions/actions.ts';
import { Command } from '../../actions/command.tsx';
import { request } from '../../api/client.ts';
import { isProxied } from '../../api/session.ts';
import { usePolling } from '../../api/use-polling.ts';
import { Badge } from '../../components/badge.tsx';
import { Page } from '../../components/page.tsx';
import { ErrorNotice, Loading, Notice } from '../../components/states.tsx';
import { status } from '../../state/live.ts';
import { findSite } from '../../state/places.ts';
import { clusterPath, href } from '../../state/router.ts';
import { may, user } from '../../state/user.ts';
import { Missing } from '../missing.tsx';
import { NameField } from '../sites/remove-site.tsx';
import { siteCondition } from '../sites/site-filter.ts';
import { LastContact } from '../sites/site-parts.tsx';
import { WaitingMachines } from '../sites/waiting-machines.tsx';
import { SiteData } from './data-sections.tsx';
import { JobNotice, useJobs } from './jobs.tsx';
import { judgeLockOut } from './lock-out.ts';
import { DataQuestions, findQuestions } from './questions.tsx';
import type { PlacedData } from './site-data.ts';
import { useVolumes } from './use-data.ts';

const INSTALLER_MS = 60_000;

const STEPS = [
  'Lock out the old box',
  'Join the new box',
  'Restore the data',
  'Check the services',
] as const;
type ReplacementStep = (typeof STEPS)[number];

interface SiteProps {
  readonly site: SiteView;
}

function mayReplace(): boolean {
  return user.value === null || whyNotReplace(user.value) === null;
}

/** The flow runs at the site's own parent, which alone knows its volumes and issues its token. */
export function ReplaceLink({ site }: SiteProps) {
  if (site.state === 'never-connected' || !mayReplace()) return null;
  const names = site.name.split('/');
  return (
    <a class="button" href={href('replace', names.at(-1), names.slice(0, -1))}>
      {site.reason === 'revoked' ? 'Join a new box' : 'Replace the box'}
    </a>
  );
}

function stepOf({ reason, state }: SiteView, lacksData: boolean): ReplacementStep {
  if (reason === 'revoked') return 'Join the new box';
  if (lacksData) return 'Restore the data';
  return state === 'online' ? 'Check the services' : 'Lock out the old box';
}

export function ReplacePage({ name }: { readonly name: string }) {
  const site = findSite(name);
  if (!site || site.state === 'never-connected' || name.includes('/'))
    return <Missing noun="site" name={name} view="sites" />;
  return <Replacement key={href('replace', name)} site={site} />;
}

function Replacement({ site }: SiteProps) {
  const { name } = site;
  const [token, setToken] = useState('');
  const { error, groups, volumes } = useVolumes();
  if (!volumes && may('services.read')) return error ? <ErrorNotice error={error} /> : <Loading />;
  const all = volumes ?? [];
  const own = groups.filter(({ child }) => child === name);
  const step = stepOf(
    site,
    own.some((data) => findQuestions(data, all).length > 0),
  );
  const hasJoined = STEPS.indexOf(step) > STEPS.indexOf('Join the new box');
  const contents: Record<ReplacementStep, ComponentChildren> = {
    'Lock out the old box': <OldBox site={site} />,
    'Join the new box': <NewBox name={name} token={token} />,
    'Restore the data': site.state !== 'online' && (
      <p>A restore has to wait until {name} is online.</p>
    ),
    'Check the services': <Outcome site={site} />,
  };
  return (
    <Page
      title={`Replace the box of ${name}`}
      badge={<Badge {...siteCondition(site)} />}
      actions={
        mayReplace() && (
          <DialogButton
            label={step === 'Join the new box' ? 'Create a new token' : 'Lock out the box'}
            isPrimary={!hasJoined && (step === 'Lock out the old box' || !token)}
          >
            {(close) => <LockOutDialog site={site} onToken={setToken} onClose={close} />}
          </DialogButton>
        )
      }
    >
      <ErrorNotice error={error} />
      <ol class="replace-steps">
        {STEPS.map((title, at) => (
          <li key={title} aria-current={title === step ? 'step' : undefined}>
            <h2>
              {at + 1}. {title}
            </h2>
            {title === step && contents[title]}
            {title === 'Restore the data' &&
              hasJoined &&
              own.map((data) => <Recovery key={data.name} data={data} all={all} />)}
          </li>
        ))}
      </ol>
      {volumes && <SiteData site={name} />}
    </Page>
  );
}

function OldBox({ site }: SiteProps) {
  return (
    <>
      <p>
        Last contact: <LastContact site={site} />. A new box gets the site's name, labels, values,
        secrets and services, and the data of the last copies below. Whatever was declared at the
        site itself is lost.
      </p>
      <p>If the card or disk still works, put it into a spare box instead, which loses nothing.</p>
    </>
  );
}

function LockOutDialog({
  onClose,
  onToken,
  site,
}: SiteProps & Closable & { onToken(token: string): void }) {
  // The revocation changes the site while the dialog is still waiting for the token.
  const [opened] = useState(site);
  const { name, state } = opened;
  const [typed, setTyped] = useState('');
  const { isConfirmed, isRevoked } = judgeLockOut(opened, site, typed);
  const action = { ...revokeSite(name), command: ['site', 'replace', name] };
  const createToken = async () => {
    onToken('');
    const body = { role: 'cluster', name, ttl: formatDuration(REPLACEMENT_TOKEN_MS) };
    onToken((await request<{ token: string }>('/v1/tokens', { body })).token);
  };
  return (
    <ActionDialog
      verb={isRevoked ? 'Create a token' : 'Lock out'}
      subject={isRevoked ? `for ${name}` : `the box of ${name}`}
      action={isConfirmed ? action : null}
      isDestructive={!isRevoked}
      onDone={createToken}
      onClose={onClose}
    >
      {isRevoked ? (
        <p>This revokes any earlier token for {name}.</p>
      ) : (
        <>
          <p>{describeReplacement(name, state === 'online').join(' ')}</p>
          <NameField name={name} onTyped={setTyped} />
        </>
      )}
    </ActionDialog>
  );
}

function NewBox({ name, token }: { readonly name: string; readonly token: string }) {
  return (
    <>
      {token ? (
        <Notice health="good" title="The old box is locked out">
          <p>
            The token for the new box is valid for {formatDuration(REPLACEMENT_TOKEN_MS)}, and is
            shown only now.
          </p>
          <code class="replace-token">{token}</code>
        </Notice>
      ) : (
        <Notice health="idle" title="The old box is locked out">
          A token is shown only once. If you do not have one, create a new token.
        </Notice>
      )}
      <JoinCommand name={name} token={token} />
      <p>
        A box from your shared image needs no token: it appears here, and you approve it as {name}.
        This page continues when the box has joined.
      </p>
      <WaitingMachines />
      <p class="muted">
        If the old box was stolen, first change the secrets that{' '}
        <code>tendril describe site {name}</code> lists, and delete the snapshots since the theft
        with <code>tendril volume forget</code>.
      </p>
    </>
  );
}

function JoinCommand({ name, token }: { readonly name: string; readonly token: string }) {
  const { error, value } = usePolling<InstallerView>('/v1/install', INSTALLER_MS);
  if (!value) return <ErrorNotice error={error} />;
  const group = status.value?.group;
  const isDirect = !isProxied.value && clusterPath.value.length === 0;
  const origin = isDirect && !(group && isAtLearner(group)) ? location.origin : null;
  const url = chooseJoinUrl(origin, value.urls);
  const words = ['--parent', url ?? 'https://HOST:7443', '--name', name];
  const install =
    url && token && value.packages[0] && formatInstallCommand({ ...value, token, url }, words);
  return install ? (
    <>
      <p>To install Tendril and join, run this on the new box:</p>
      <code class="replace-token">{install}</code>
    </>
  ) : (
    <>
      <p>
        Install Tendril on the new box, save the token in a file named <code>token</code>, and run:
      </p>
      <Command words={['up', ...words, '--token-file', 'token']} at={[]} />
    </>
  );
}

function Recovery({
  all,
  data,
}: {
  readonly all: readonly VolumeView[];
  readonly data: PlacedData;
}) {
  const jobs = useJobs(data);
  return (
    <>
      <JobNotice jobs={jobs} />
      <DataQuestions jobs={jobs} questions={findQuestions(data, all)} />
    </>
  );
}

function Outcome({ site }: SiteProps) {
  const { counts, name, reason } = site;
  const { health, label } = siteCondition(site);
  return (
    <Notice health={health} title={`${name} is ${label}`}>
      {reason && <p>{reason}</p>}
      {counts.readyServices} of {counts.services} services are ready.{' '}
      <a href={href('sites', name)}>Open the site</a>
      <p>If this is still the old box, lock it out to begin.</p>
    </Notice>
  );
}
