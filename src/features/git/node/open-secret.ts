import type { ReplicaFeatureComponents } from '../../../server/orchestrator/replica-feature.ts';
import { secretNamed } from '../../../services/reconcile/core/contents.ts';

/** Returns the values of a secret, or undefined if it does not exist. */
export function openSecret(
  { core, identity: { cipher } }: Pick<ReplicaFeatureComponents, 'core' | 'identity'>,
  name: string | undefined,
): Readonly<Record<string, string>> | undefined {
  const secret = name === undefined ? undefined : secretNamed(core.state, name);
  return secret && cipher ? JSON.parse(cipher.open(secret.text))[0] : undefined;
}
