/** The keys of one resource, each of which opens `KeyDialog`. */
import { fullName, namespaceOf } from '../../../../src/core/base/namespaces.ts';
import { href } from '../../state/router.ts';
import { type KeyEdit, type KeyTarget, keyEdit, mayChange } from './keys.ts';

interface EditButtonProps {
  readonly edit: KeyEdit;
  readonly label: string;
  /** The name for screen readers, because a table has many such buttons. */
  readonly name?: string;
}

/** Offers only the targets that the user may change, and is absent if there is none. */
export function EditButton({ edit, label, name }: EditButtonProps) {
  const targets = edit.targets.filter(mayChange);
  const open = (): void => {
    keyEdit.value = { ...edit, targets };
  };
  if (targets.length === 0) return null;
  return (
    <button type="button" aria-haspopup="dialog" aria-label={name} onClick={open}>
      {label}
    </button>
  );
}

interface KeyListProps {
  readonly target: KeyTarget;
  /** The values of a secret are null. */
  readonly values: Readonly<Record<string, string | null>>;
}

export function KeyList({ target, values }: KeyListProps) {
  const entries = Object.entries(values);
  const textOf = (key: string) => (target.kind === 'valueset' ? `${key}=${values[key]}` : key);
  if (!mayChange(target))
    return (
      <>
        {Object.keys(values).map(textOf).join(', ')} <Owner {...target} />
      </>
    );
  const targets = [{ ...target, isRemovable: target.kind !== 'secret' || entries.length > 1 }];
  return (
    <div class="key-list">
      {entries.map(([key, value]) => (
        <EditButton
          key={key}
          edit={{ targets, key, value }}
          label={textOf(key)}
          name={`Edit ${textOf(key)} of ${target.name}`}
        />
      ))}
      <EditButton edit={{ targets: [target] }} label="+ Add" name={`Add a key to ${target.name}`} />
    </div>
  );
}

/** Says why a member of an application cannot be edited here. */
export function Owner({ application, name }: Pick<KeyTarget, 'application' | 'name'>) {
  if (application === undefined) return null;
  const link = href('applications', fullName(application, namespaceOf(name)));
  return (
    <p class="muted">
      change it in the files of <a href={link}>{application}</a>
    </p>
  );
}
