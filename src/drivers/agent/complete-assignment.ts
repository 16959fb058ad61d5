/** Completes an assignment on its node with the node's values and the unsealed secrets. */

import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { type PlaceValues, withNodeValues } from '../../core/model/spec/templates.ts';
import type { InstanceSecrets } from '../../ports/runtime.ts';
import { problemAtSite } from '../../services/values/core/child-specs.ts';
import type { SecretOpener } from '../secrets/secret-opener.ts';

export interface CompletedAssignment {
  readonly assignment: Assignment;
  /** Undefined if the instance has no secrets. */
  readonly secrets: InstanceSecrets | undefined;
}

/**
 * Fills in an assignment's node values and secrets. Throws if this node lacks a label that the
 * service uses, or cannot unseal a secret.
 */
export type CompleteAssignment = (assignment: Assignment) => CompletedAssignment;

/**
 * `variablesOf` returns what the node adds to the environment. Variables that the service declares
 * take precedence.
 */
export function assignmentCompleter(
  node: PlaceValues,
  secrets: Pick<SecretOpener, 'open'>,
  variablesOf: (assignment: Assignment) => Readonly<Record<string, string>> = () => ({}),
): CompleteAssignment {
  return (declared) => {
    const problem = problemAtSite(declared.spec, '');
    if (problem !== null)
      throw new CodedError(
        'node_unsuitable',
        `its site ${problem}; see tendril describe site SITE`,
      );
    const { missing, spec } = withNodeValues(declared.spec, node);
    if (missing !== null)
      throw new CodedError(
        'node_unsuitable',
        `the service uses ${missing}, but the node has no such label; set it with tendril node label NODE KEY=VALUE`,
      );
    const isPlain = spec.runtime === 'container' && spec.plainEnvironment;
    const env = isPlain ? spec.env : { ...variablesOf(declared), ...spec.env };
    const assignment = { ...declared, spec: { ...spec, env } };
    return { assignment, secrets: secrets.open(assignment) };
  };
}
