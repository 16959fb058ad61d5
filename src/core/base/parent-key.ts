/**
 * A cluster runs each assignment from its parent as a service, under a key that no user can
 * declare. The key is only an identifier: records and views have `owner` and `assignment`.
 */
import { ID_SOURCE } from './ids.ts';

/**
 * Returns the service key for an assignment from the parent: `parent:web-3` for the parent's
 * instance `web-3`.
 */
export function parentKey(assignment: string): string {
  return `parent:${assignment}`;
}

/** The regular expression source for a parent key, for embedding in larger patterns. */
export const PARENT_KEY_SOURCE = `parent:${ID_SOURCE}`;
