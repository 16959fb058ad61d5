import { providersOf, secretNamed } from '../../../services/reconcile/core/contents.ts';
import { noteNodeSecret } from '../../../services/sites/core/sent-secrets.ts';
import { asInputSource } from '../../../services/values/core/rules.ts';
import { isEqual } from '../../base/equal.ts';
import { limits } from '../../base/limits/limits.ts';
import { refuseRequest } from '../../orchestrator/requests/request-handler.ts';
import type { RequestResult } from '../../orchestrator/state/changes.ts';
import type { OrchestratorState } from '../../orchestrator/state/state.ts';
import { contentsRules } from '../config/rules.ts';
import type { Declaration } from '../kind.ts';
import type { SealedSecretSpec } from './schema.ts';
import { scopeOfSecret } from './seal.ts';

const rules = contentsRules<SealedSecretSpec>({
  kind: 'Secret',
  singular: 'secret',
  max: limits.secrets,
  // Compare digests, because sealing the same contents yields a different ciphertext each time.
  hasSameContents: (before, after) =>
    before.digest === after.digest && isEqual(scopeOfSecret(before), scopeOfSecret(after)),
  updatesServices: false,
  // The secret of one site can be revoked while services use the others.
  neededAs(state, name) {
    const provided = secretNamed(state, name)?.provides ?? name;
    return providersOf(state, provided).length > 1 ? null : provided;
  },
});

export const secretRules = asInputSource<SealedSecretSpec>('Secret', {
  ...rules,
  findProblem,
  apply(state, secret, atMs, changes) {
    const problem = findProblem(state, secret);
    return problem
      ? refuseRequest('conflict', problem)
      : noteIfForNodes(state, secret.name, () => rules.apply(state, secret, atMs, changes));
  },
  delete: (state, name, ...rest) =>
    noteIfForNodes(state, name, () => rules.delete(state, name, ...rest)),
});

/** sites/secrets-are-recorded, for a secret that `change` takes away from the nodes. */
function noteIfForNodes(
  state: OrchestratorState,
  name: string,
  change: () => RequestResult,
): RequestResult {
  const wasForNodes = secretNamed(state, name)?.nodes;
  const result = change();
  if (wasForNodes && !secretNamed(state, name)?.nodes) noteNodeSecret(state, `Secret/${name}`, 0);
  return result;
}

function findProblem(
  state: OrchestratorState,
  { name, spec }: Declaration<SealedSecretSpec>,
): string | null {
  const { nodes, provides = name } = spec;
  const present = secretNamed(state, name);
  if (present && (present.provides ?? name) !== provides)
    return `secret ${name} provides ${present.provides ?? name}; to change that, delete it first`;
  // Files for nodes are selected by the labels that nodes claim, so every site could get them.
  const other = providersOf(state, provides).find(
    (one) => one.name !== name && (nodes ?? one.spec.nodes) !== undefined,
  );
  return other
    ? `a secret with spec.nodes cannot differ by site, but ${name} and ${other.name} both provide ${provides}`
    : null;
}
