/** The buttons of an instance. */
import { useId, useState } from 'preact/hooks';
import { namespaceOfId } from '../../../src/core/base/namespaces.ts';
import type { InstanceView } from '../../../src/core/model/views/views.ts';
import { useAllNodes } from '../api/use-polling.ts';
import { children, services } from '../state/live.ts';
import { may } from '../state/user.ts';
import { ActionDialog, type Closable, DialogButton } from './action-dialog.tsx';
import { migrate } from './actions.ts';
import { TerminalButton } from './terminal-button.tsx';

const TARGETS_MS = 30_000;
const TARGETS_SUGGESTED = 50;

export function InstanceActions({ instance }: { readonly instance: InstanceView }) {
  const { id, child, copies, state } = instance;
  if (child === null) return null;
  const namespace = namespaceOfId(id);
  const mayRun = state === 'RUNNING' || state === 'STARTING' || (copies && state !== 'STOPPED');
  const replicas = services.value.find(({ name }) => name === instance.service)?.spec.replicas;
  return (
    <>
      {mayRun && may('instances.exec', namespace) && <TerminalButton name={id} />}
      {typeof replicas !== 'string' && may('services.write', namespace) && (
        <DialogButton label="Migrate">
          {(close) => <MigrateDialog instance={instance} onClose={close} />}
        </DialogButton>
      )}
    </>
  );
}

function MigrateDialog({ instance, onClose }: Closable & { readonly instance: InstanceView }) {
  const [text, setText] = useState('');
  const [isLive, setLive] = useState(false);
  const isMachine = services.value.some(
    ({ name, spec }) => name === instance.service && spec.runtime === 'vm',
  );
  const listId = useId();
  const nodes = useAllNodes(TARGETS_MS).value?.items ?? [];
  const clusters = children.value.filter(({ kind }) => kind === 'cluster');
  const name = text.trim();
  const kind = clusters.some((cluster) => cluster.name === name) ? 'cluster' : 'node';
  const suggested = [...clusters, ...nodes]
    .filter((one) => one.state === 'ready' && one.name !== instance.node && one.name.includes(name))
    .slice(0, TARGETS_SUGGESTED);
  const action = migrate(instance.id, name === '' ? null : { kind, name }, isLive);
  return (
    <ActionDialog verb="Migrate" subject={instance.id} action={action} onClose={onClose}>
      <label>
        Node or site
        <input
          list={listId}
          placeholder="any other node"
          autofocus
          autocapitalize="none"
          value={text}
          onInput={({ currentTarget }) => setText(currentTarget.value)}
        />
      </label>
      <datalist id={listId}>
        {suggested.map((one) => (
          <option key={one.name} value={one.name} />
        ))}
      </datalist>
      {isMachine && (
        <label class="choice">
          <input
            type="checkbox"
            checked={isLive}
            onChange={({ currentTarget }) => setLive(currentTarget.checked)}
          />
          Live: keep the memory and the disk
        </label>
      )}
      <p class="muted">
        {isLive
          ? 'The virtual machine resumes there after a short pause. If the copy fails, it stays where it is.'
          : 'A new instance starts there, then this one stops. This one keeps running if the new instance cannot be placed or does not become ready.'}
      </p>
    </ActionDialog>
  );
}
