/** The namespaces in which a request declares something. */

import { splitLevel } from '../../base/ids.ts';
import { namespaceOf, namespaceOfId, namespaceOfKey } from '../../base/namespaces.ts';
import { findNamespace } from '../../kinds/namespace/rules.ts';
import { REFERENCE_FIELDS } from '../../kinds/references.ts';
import type { ClientRequest } from '../../model/requests.ts';
import type { OrchestratorState } from '../state/state.ts';

/** NS3. A namespace of the parent, such as `shop.1`, is declared there. */
export function findMissingNamespace(
  state: OrchestratorState,
  request: ClientRequest,
): string | undefined {
  return namespacesOfRequest(request).find(
    (name) => splitLevel(name).level === 0 && !findNamespace(state, name),
  );
}

function namespacesOfRequest(request: ClientRequest): readonly string[] {
  switch (request.type) {
    case 'applyService':
      return [namespaceOf(request.name)];
    case 'applyResource':
      return request.kind in REFERENCE_FIELDS ? [namespaceOf(request.name)] : [];
    case 'applyTopologies':
      return request.items.map(({ name }) => namespaceOf(name));
    case 'submitRuns':
      return request.runs.map(({ id }) => namespaceOfId(id));
    case 'setObjects':
      return request.objects.map(({ key }) => namespaceOfKey(key));
    default:
      return [];
  }
}
