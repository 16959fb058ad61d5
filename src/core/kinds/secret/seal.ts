/**
 * Seals and unseals a Secret.
 *
 *  - access/no-guess-is-confirmed: A value from a user who cannot read the secret always counts as
 *    new. Its digest gets a new salt, so nothing that compares digests can confirm a guess.
 */
import type { SecretCipher } from '../../model/spec/secrets.ts';
import type { EarlierSeal } from '../kind.ts';
import type { SealedSecretSpec, SecretSpec } from './schema.ts';

/**
 * Encrypts a secret's values and computes their digests. Each digest also covers the secret's name
 * and the value's key, so that digests do not reveal equal values in different secrets.
 */
export function sealSecret(
  name: string,
  { data: written, ...scope }: SecretSpec,
  cipher: SecretCipher,
  earlier?: EarlierSeal<SealedSecretSpec>,
): SealedSecretSpec {
  const data = Object.fromEntries(
    Object.entries(written).map(([key, value]) => [key, cipher.decrypt?.(name, value) ?? value]),
  );
  const text = cipher.seal(JSON.stringify([data]));
  const earlierDigests = new Map(Object.entries(earlier?.spec?.digests ?? {}));
  const digestOf = (key: string, value: string) => {
    const [, ...kept] = earlierDigests.get(key)?.split(' ') ?? [];
    // The ciphertext is different each time.
    const salt = earlier?.isRenewed(key) ? [cipher.digest(text)] : kept;
    return [cipher.digest(JSON.stringify([name, key, value, ...salt])), ...salt].join(' ');
  };
  const digests = Object.fromEntries(
    Object.entries(data)
      .toSorted(([one], [other]) => (one < other ? -1 : 1))
      .map(([key, value]) => [key, digestOf(key, value)]),
  );
  return { ...scope, digests, digest: cipher.digest(JSON.stringify([name, digests])), text };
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
