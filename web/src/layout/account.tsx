/** In the top bar: who is signed in, and the choice of a namespace. */
import { scopeOfName } from '../../../src/core/access/scopes.ts';
import type { NamespaceView } from '../../../src/core/kinds/namespace/schema.ts';
import { usePolling } from '../api/use-polling.ts';
import { compareNames, services } from '../state/live.ts';
import { chooseNamespace, chosenNamespace } from '../state/namespace.ts';
import { may, user } from '../state/user.ts';

const NAMESPACES_MS = 15_000;

export function NamespaceSelect() {
  const path = user.value && may('services.read') ? '/v1/namespaces' : null;
  const declared = usePolling<{ items: NamespaceView[] }>(path, NAMESPACES_MS).value?.items ?? [];
  const chosen = chosenNamespace.value;
  const names = new Set([
    ...declared.map(({ name }) => name),
    // A cluster does not declare its parent's namespaces, so these are taken from the services.
    ...services.value.map(({ name }) => scopeOfName(name).namespace),
    ...(chosen === '' ? [] : [chosen]),
  ]);
  if (names.size < 2 && chosen === '') return null;
  return (
    <select
      aria-label="Namespace"
      value={chosen}
      onChange={({ currentTarget }) => chooseNamespace(currentTarget.value)}
    >
      <option value="">All namespaces</option>
      {[...names].sort(compareNames).map((name) => (
        <option key={name} value={name}>
          {name}
        </option>
      ))}
    </select>
  );
}

export function SignedIn() {
  if (user.value === null) return null;
  const roles = user.value.roles.map(({ clusters, namespaces, role }) =>
    [role, namespaces.join(', '), clusters.join(', ')].filter(Boolean).join(' in '),
  );
  const text = roles.join('; ') || 'no role';
  return (
    <span class="signed-in" title={text}>
      {user.value.name} <span class="muted">({text})</span>
    </span>
  );
}
