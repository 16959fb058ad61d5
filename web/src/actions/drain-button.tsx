/** Drains a node or a cluster, or lets it take instances again. */
import { whyBound } from '../../../src/cli/texts/services.ts';
import type { ChildView } from '../../../src/core/model/views/views.ts';
import { Notice } from '../components/states.tsx';
import { instances, services } from '../state/live.ts';
import { ActionButton } from './action-dialog.tsx';
import { drain, uncordon } from './actions.ts';

const BOUND_SHOWN = 10;

/** `child`: of the orchestrator that the page shows. */
export function DrainButton({ child }: { readonly child: ChildView }) {
  const { kind, name, state } = child;
  const subject = `${kind} ${name}`;
  return (
    <>
      {(state === 'cordoned' || state === 'draining') && (
        <ActionButton verb="Uncordon" subject={subject} action={uncordon(kind, name)}>
          <p>The {kind} gets new instances again. Instances that have left do not return.</p>
        </ActionButton>
      )}
      {state !== 'draining' && (
        <ActionButton verb="Drain" subject={subject} action={drain(kind, name)}>
          <p>The {kind} gets no new instances, and its instances move to other nodes.</p>
          <BoundInstances child={child} />
        </ActionButton>
      )}
    </>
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
    <Notice health="warning" title="Some instances cannot leave">
      {bound.slice(0, BOUND_SHOWN).map(({ bond, id }) => (
        <p key={id}>
          {id}: {bond}
        </p>
      ))}
      {bound.length > BOUND_SHOWN && <p>and {bound.length - BOUND_SHOWN} more</p>}
    </Notice>
  );
}
