/** Completes an assignment on its node: with values of the node, and with opened secrets. */
import { CodedError } from '../../core/model/errors.ts';
import type { Assignment } from '../../core/model/messages/messages.ts';
import { type PlaceValues, withNodeValues } from '../../core/model/spec/templates.ts';
import type { InstanceSecrets } from '../../ports/runtime.ts';
import type { SecretOpener } from '../secrets/secret-opener.ts';

export interface CompletedAssignment {
  readonly assignment: Assignment;
  /** undefined: the instance has none. */
  readonly secrets: InstanceSecrets | undefined;
}

/** Throws if this node lacks a label that the service uses, or cannot open a secret. */
export type CompleteAssignment = (assignment: Assignment) => CompletedAssignment;

/** `variablesOf`: what the node adds to the environment. What the service declares counts more. */
export function assignmentCompleter(
  node: PlaceValues,
  secrets: SecretOpener,
  variablesOf: (assignment: Assignment) => Readonly<Record<string, string>> = () => ({}),
): CompleteAssignment {
  return (declared) => {
    const { missing, spec } = withNodeValues(declared.spec, node);
    if (missing !== null)
      throw new CodedError(
        'node_unsuitable',
        `the service uses ${missing}, but there is no such label: tendril node label NODE KEY=VALUE`,
      );
    const env = { ...variablesOf(declared), ...spec.env };
    const assignment = { ...declared, spec: { ...spec, env } };
    return { assignment, secrets: secrets.open(assignment) };
  };
}
