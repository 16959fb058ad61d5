/** Whose work a child of a dedicated micro cloud accepts (topology/dedicated-to-namespace). */

import { namespaceOf } from '../base/namespaces.ts';
import { splitServiceKey } from '../base/parent-key.ts';

export interface Dedication {
  readonly namespace: string;
  /**
   * Whether the orchestrator's own cluster is the dedicated one. Its parent has then checked
   * whatever it assigns.
   */
  readonly isInherited: boolean;
}

/** The namespace of the service with this key, or null if it was declared further up. */
export function ownNamespaceOf(service: string): string | null {
  const { level, name } = splitServiceKey(service);
  return level === 0 ? namespaceOf(name) : null;
}

/** `namespace` is null for the parent's work, whose namespaces are not this orchestrator's. */
export function admits(dedication: Dedication | undefined, namespace: string | null): boolean {
  if (dedication === undefined) return true;
  return namespace === null ? dedication.isInherited : namespace === dedication.namespace;
}
