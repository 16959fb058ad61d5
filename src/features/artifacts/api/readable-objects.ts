/** The objects as one user sees them (access/no-existence-leak). */
import type { UserBackend } from '../../../api/access/user-backend.ts';
import { scopeOfObject } from '../../../core/access/scopes.ts';
import type { ObjectView } from '../../../core/model/object.ts';

export interface ObjectReader {
  get(key: string): ObjectView | undefined;
  /** The objects that match `pattern` and whose key comes after `after`, in alphabetical order. */
  matching(pattern: string, after?: string): ObjectView[];
}

/**
 * Restricts `all` to the objects that the user may read. `get` throws `forbidden` if the user lacks
 * the permission.
 */
export function readableObjects(user: UserBackend, all: ObjectReader): ObjectReader {
  return {
    get(key) {
      user.require('objects.read', scopeOfObject(key));
      return all.get(key);
    },
    matching: (...query) =>
      user.filter('objects.read', all.matching(...query), ({ key }) => scopeOfObject(key)),
  };
}
