import type { SecretCipher } from '../../model/spec/secrets.ts';
import type { SealedSecretSpec, SecretSpec } from './schema.ts';

/**
 * Encrypts a secret's values and computes their digests. Each digest also covers the secret's name
 * and the value's key, so that digests do not reveal equal values in different secrets.
 */
export function sealSecret(
  name: string,
  { data: written, ...scope }: SecretSpec,
  cipher: SecretCipher,
): SealedSecretSpec {
  const data = Object.fromEntries(
    Object.entries(written).map(([key, value]) => [key, cipher.decrypt?.(name, value) ?? value]),
  );
  const digests = Object.fromEntries(
    Object.entries(data)
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
      .map(([key, value]) => [key, cipher.digest(JSON.stringify([name, key, value]))]),
  );
  return {
    ...scope,
    digests,
    digest: cipher.digest(JSON.stringify([name, digests])),
    text: cipher.seal(JSON.stringify([data])),
  };
}

export function unsealSecret(spec: SealedSecretSpec, cipher: SecretCipher): SecretSpec {
  const [data]: [SecretSpec['data']] = JSON.parse(cipher.open(spec.text));
  return { ...scopeOfSecret(spec), data };
}

/** The fields that say which nodes and sites get the secret. */
export function scopeOfSecret(spec: SealedSecretSpec): Omit<SecretSpec, 'data'> {
  const { digest: _, digests: __, text: ___, ...scope } = spec;
  return scope;
}
