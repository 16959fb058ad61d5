/** Drains a node or a cluster, or lets it accept instances again. */
import { useState } from 'preact/hooks';
import { whyBound } from '../../../src/cli/texts/services.ts';
import type { ChildView } from '../../../src/core/model/views/views.ts';
import { Notice } from '../components/states.tsx';
import { instances, services } from '../state/live.ts';
import { ActionButton, ActionDialog, type Closable, DialogButton } from './action-dialog.tsx';
import { drain, uncordon } from './actions.ts';

const BOUND_SHOWN = 10;

/** `child` is a child of the orchestrator that the page shows. */
export function DrainButton({ child }: { readonly child: ChildView }) {
  const { kind, name, state } = child;
  const subject = `${kind} ${name}`;
  return (
    <>
      {(state === 'cordoned' || state === 'draining') && (
        <ActionButton verb="Uncordon" subject={subject} action={uncordon(kind, name)}>
          <p>
            The {kind} will accept new instances again. Instances that have moved away do not move
            back.
          </p>
        </ActionButton>
      )}
      {state !== 'draining' && (
        <DialogButton label="Drain">
          {(close) => <DrainDialog child={child} onClose={close} />}
        </DialogButton>
      )}
    </>
  );
}

function DrainDialog({ child, onClose }: Closable & { readonly child: ChildView }) {
  const { kind, name } = child;
  const [isForced, setForced] = useState(false);
  return (
    <ActionDialog
      verb="Drain"
      subject={`${kind} ${name}`}
      action={drain(kind, name, isForced)}
      onClose={onClose}
    >
      <p>The {kind} will accept no new instances, and its instances will move to other nodes.</p>
      <BoundInstances child={child} />
      <label class="choice">
        <input
          type="checkbox"
          checked={isForced}
          onChange={({ currentTarget }) => setForced(currentTarget.checked)}
        />
        Also stop services that have no other node at their site
      </label>
    </ActionDialog>
  );
}

function BoundInstances({ child: { kind, name } }: { readonly child: ChildView }) {
  const byName = new Map(services.value.map((one) => [one.name, one]));
  const bound = instances.value.flatMap((instance) => {
    const service = instance.child === name && byName.get(instance.service);
    const bond = service && whyBound(service, kind, instance);
    return bond ? { id: instance.id, bond } : [];
  });
  if (bound.length === 0) return null;
  return (
    <Notice health="warning" title="Some instances cannot move">
      {bound.slice(0, BOUND_SHOWN).map(({ bond, id }) => (
        <p key={id}>
          {id}: {bond}
        </p>
      ))}
      {bound.length > BOUND_SHOWN && <p>and {bound.length - BOUND_SHOWN} more</p>}
    </Notice>
  );
}
