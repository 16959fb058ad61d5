/**
 * The objects of one instance or task: what its keys mean, and what it may do
 * (namespaces/owner-shares).
 *
 * A program that the parent has assigned stores its objects at its cluster under `shop.1:KEY`, so
 * they never mix with the objects of the cluster's own `shop`. Only `default` is the same on all
 * levels.
 *
 *  - artifacts/declared-objects-only: A program reads and writes only the objects that its spec
 *    names.
 */

import { splitLevel } from '../base/ids.ts';
import {
  DEFAULT_NAMESPACE,
  fullKey,
  namespaceOfKey,
  relativeKey,
  shortKey,
} from '../base/namespaces.ts';
import { isAllowed, type ObjectUse, type ObjectView } from '../model/object.ts';
import { mayUse } from '../model/spec/sharing.ts';
import type { Scope } from './principal.ts';

export class ProgramObjects {
  readonly #uses: readonly ObjectUse[];
  readonly #scope: Scope;

  constructor(uses: readonly ObjectUse[], scope: Scope) {
    this.#uses = uses;
    this.#scope = scope;
  }

  /** Whether the program also sees the objects of `default` at the orchestrators above. */
  get readsAbove(): boolean {
    return this.#scope.level > 0 || this.#scope.namespace === DEFAULT_NAMESPACE;
  }

  /** Converts a key or pattern as the program wrote it to the key under which it is stored. */
  storedKey(written: string): string {
    const { level, namespace } = this.#scope;
    const full = fullKey(written, namespace);
    const owner = namespaceOfKey(full);
    const isInDefault = owner === DEFAULT_NAMESPACE && namespace === DEFAULT_NAMESPACE;
    return level === 0 || isInDefault ? full : `${owner}.${level}:${shortKey(full)}`;
  }

  /**
   * Whether the program's spec allows this access to the key. Only an object's owner may write it.
   */
  mayAsk(written: string, write: boolean): boolean {
    const { namespace } = this.#scope;
    const full = fullKey(written, namespace);
    const owner = namespaceOfKey(full);
    if (splitLevel(owner).level > 0 || (write && owner !== namespace)) return false;
    return isAllowed(this.#uses, full, write);
  }

  /** The object as the program sees it, or null if the program may not read it. */
  show({ sharedWith, ...object }: ObjectView): ObjectView | null {
    const { namespace } = this.#scope;
    const owner = splitLevel(namespaceOfKey(object.key)).name;
    const key = relativeKey(fullKey(shortKey(object.key), owner), namespace);
    const mayRead = this.storedKey(key) === object.key && this.mayAsk(key, false);
    return mayRead && mayUse(namespace, owner, { sharedWith }) ? { ...object, key } : null;
  }
}

/**
 * The key under which the parent stores an object, or null if the object belongs to this level
 * alone.
 */
export function keyAtParent(key: string): string | null {
  const { level, name } = splitLevel(namespaceOfKey(key));
  if (level === 0) return name === DEFAULT_NAMESPACE ? key : null;
  return fullKey(shortKey(key), level === 1 ? name : `${name}.${level - 1}`);
}
