/** The buttons that change a service. */

import { useState } from 'preact/hooks';
import type { ServiceView, VersionView } from '../../../src/core/model/views/views.ts';
import { ActionButton, ActionDialog, type Closable, DialogButton } from './action-dialog.tsx';
import { deleteService, operate, rollBack, scale } from './actions.ts';
import { ApplyButton } from './apply-button.tsx';
import { RollbackButton } from './rollback-dialog.tsx';

interface ServiceActionsProps {
  readonly service: ServiceView;
  /** Oldest first. */
  readonly versions: readonly VersionView[];
}

export function ServiceActions({ service, versions }: ServiceActionsProps) {
  const { name, spec } = service;
  const { replicas } = spec;
  const history = versions.map((one) => ({ ...one, version: one.generation }));
  const lifecycle = <LifecycleButtons name={name} isStopped={service.phase === 'STOPPED'} />;
  // A site can operate a service of its parent, but cannot change it.
  if (service.owner === 'parent') return lifecycle;
  // The spec of a member changes only together with its application.
  const isMember = service.application !== undefined;
  return (
    <>
      {typeof replicas === 'number' && !spec.autoscale && (
        <DialogButton label="Scale">
          {(close) => <ScaleDialog name={name} replicas={replicas} onClose={close} />}
        </DialogButton>
      )}
      {lifecycle}
      {!isMember && <RollbackButton name={name} history={history} actionFor={rollBack} />}
      {!isMember && <ApplyButton needs="services.write" service={service} />}
      {!isMember && (
        <ActionButton verb="Delete" subject={name} action={deleteService(name)} isDestructive>
          <p>Its instances stop at every site, and its history is deleted. Its volumes are kept.</p>
        </ActionButton>
      )}
    </>
  );
}

interface LifecycleButtonsProps {
  readonly name: string;
  readonly isStopped: boolean;
  /** Limits the actions to the site with this path. */
  readonly site?: string;
}

export function LifecycleButtons({ name, isStopped, site }: LifecycleButtonsProps) {
  const subject = site === undefined ? name : `${name} at ${site}`;
  if (isStopped)
    return (
      <ActionButton
        key="start"
        verb="Start"
        subject={subject}
        action={operate('start', name, site)}
      >
        <p>The instances start again on the same nodes, with their volumes.</p>
      </ActionButton>
    );
  return (
    <>
      <ActionButton verb="Restart" subject={subject} action={operate('restart', name, site)}>
        <p>
          The instances are replaced one at a time. If a new instance does not become ready, the
          remaining old ones keep running.
        </p>
      </ActionButton>
      <ActionButton
        verb="Stop"
        subject={subject}
        action={operate('stop', name, site)}
        isDestructive
      >
        <p>
          {site === undefined ? 'All instances' : `The instances at ${site}`} stop until you start
          them again. They keep their nodes, volumes and logs.
        </p>
      </ActionButton>
    </>
  );
}

interface ScaleDialogProps extends Closable {
  readonly name: string;
  readonly replicas: number;
}

function ScaleDialog({ name, replicas, onClose }: ScaleDialogProps) {
  const [text, setText] = useState(String(replicas));
  const action = /^\d{1,9}$/.test(text) ? scale(name, Number(text)) : null;
  return (
    <ActionDialog verb="Scale" subject={name} action={action} onClose={onClose}>
      <label>
        Instances
        <input
          type="number"
          min={0}
          autofocus
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      <p class="muted">0 stops all instances and keeps the service.</p>
    </ActionDialog>
  );
}
