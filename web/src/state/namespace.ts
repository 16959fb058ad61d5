/** The namespace by which lists are filtered. Detail pages are not affected. */
import { computed, signal } from '@preact/signals';
import type { Scope } from '../../../src/core/access/principal.ts';
import { DEFAULT_NAMESPACE } from '../../../src/core/base/namespaces.ts';
import { user } from './user.ts';

const STORED = 'tendril-namespace';

/** The selected namespace, or empty for all namespaces that the user may read. */
export const chosenNamespace = signal(sessionStorage.getItem(STORED) ?? '');

export function chooseNamespace(namespace: string): void {
  sessionStorage.setItem(STORED, namespace);
  chosenNamespace.value = namespace;
}

/**
 * Whether an item passes the namespace filter. A null `scope` marks a system item, which is always
 * shown because all namespaces depend on it.
 */
export function isChosen(scope: Scope | null): boolean {
  return (
    chosenNamespace.value === '' || scope === null || scope.namespace === chosenNamespace.value
  );
}

/**
 * The default for manifests that name no namespace: the chosen one, or else the user's only one.
 */
export const namespaceOfManifests = computed(() => {
  const named = new Set(user.value?.grants.flatMap(({ namespaces }) => namespaces ?? [null]));
  const [only] = named.size === 1 ? named : [];
  return chosenNamespace.value || (only ?? DEFAULT_NAMESPACE);
});
