import type { SecretCipher } from '../../model/spec/secrets.ts';
import type { SealedSecretSpec, SecretSpec } from './schema.ts';

/**
 * Encrypts a secret's values and computes their digests. Each digest also covers the secret's name
 * and the value's key, so that digests do not reveal equal values in different secrets.
 */
export function sealSecret(
  name: string,
  { data, nodes }: SecretSpec,
  cipher: SecretCipher,
): SealedSecretSpec {
  const digests = Object.fromEntries(
    Object.entries(data)
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
      .map(([key, value]) => [key, cipher.digest(JSON.stringify([name, key, value]))]),
  );
  return {
    ...(nodes ? { nodes } : {}),
    digests,
    digest: cipher.digest(JSON.stringify([name, digests])),
    text: cipher.seal(JSON.stringify([data])),
  };
}
