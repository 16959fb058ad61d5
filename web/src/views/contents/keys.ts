/** Describes a change of single keys: where it can go, its request and the equivalent command. */
import { signal } from '@preact/signals';
import type { KeyPatch } from '../../../../src/changes/core/schema.ts';
import { namespaceOf } from '../../../../src/core/base/namespaces.ts';
import { may } from '../../state/user.ts';

/** A resource that has keys. */
export interface KeyTarget {
  readonly kind: 'site' | 'valueset' | 'config' | 'secret';
  readonly name: string;
  /** Whom the change reaches, if there is a choice. */
  readonly label?: string;
  readonly create?: KeyPatch['create'];
  /** The keys that must be set together, because the resource is new. */
  readonly requiredKeys?: readonly string[];
  /** Whether the key is in this resource, and may be removed from it. */
  readonly isRemovable?: boolean;
  /** The application to which the resource belongs, and which alone can change it. */
  readonly application?: string | undefined;
}

export interface KeyEdit {
  /** The first one is preselected. */
  readonly targets: readonly KeyTarget[];
  /** Absent if the user adds a key. */
  readonly key?: string;
  readonly value?: string | null | undefined;
}

/** The edit in `KeyDialog`. It is not the state of a row, because saving may remove that row. */
export const keyEdit = signal<KeyEdit | null>(null);

export function mayChange({ application, kind, name }: KeyTarget): boolean {
  if (kind === 'site' || kind === 'valueset') return may('system.write');
  return application === undefined && may(`${kind}s.write`, namespaceOf(name));
}

export function pathOfKeys({ kind, name }: KeyTarget): string {
  return `/v1/${kind}s/${encodeURIComponent(name)}/keys`;
}

/** Null for a new secret of one site, which needs a manifest. A secret's value is never shown. */
export function commandFor({ kind, name }: KeyTarget, { create, keys }: KeyPatch) {
  if (create?.site !== undefined) return null;
  const words = Object.entries(keys).flatMap(([key, value]) => {
    if (value === null) return `${key}-`;
    // A command line cannot show line breaks.
    return kind === 'secret' || /\p{C}/u.test(value)
      ? ['--from-file', `${key}=-`]
      : `${key}=${value}`;
  });
  return ['set', `${kind}/${name}`, ...words, ...(create ? ['--create'] : [])];
}
