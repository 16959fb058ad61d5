import { createPrivateKey, createPublicKey } from 'node:crypto';
import { expect, it } from 'vitest';
import { type SealedSecrets, sealedSchema } from '../../core/model/messages/join.ts';
import { makeKey } from './certificate-request.ts';
import { ChildSealer, openText, publicKeyOf } from './child-sealer.ts';
import { keyFingerprint } from './fingerprint.ts';
import { openSealed, sealFor } from './sealing.ts';
import { VoterCipher } from './voter-cipher.ts';

it('can be decrypted only with the key of the receiver', async () => {
  const [ours, other] = [await makeKey(), await makeKey()];
  const publicPem = createPublicKey(createPrivateKey(ours))
    .export({ type: 'spki', format: 'pem' })
    .toString();
  const sealed = sealFor(publicPem, 'the key of the authority, ü');
  expect(JSON.stringify(sealed)).not.toContain('authority');
  expect(openSealed(ours, sealedSchema.parse(JSON.parse(JSON.stringify(sealed))))).toBe(
    'the key of the authority, ü',
  );
  expect(() => openSealed(other, sealed)).toThrow('cannot decrypt');
});

it('cannot be decrypted after a change of any part', async () => {
  const key = await makeKey();
  const sealed = sealFor(key, 'secret');
  const again = sealFor(key, 'secret');
  for (const part of ['from', 'nonce', 'tag', 'content'] as const) {
    const changed: SealedSecrets = { ...sealed, [part]: again[part] };
    expect(() => openSealed(key, changed), part).toThrow('cannot decrypt');
  }
});

it('seals several texts for a child, each with a nonce of its own', async () => {
  const key = await makeKey();
  const sealer = new ChildSealer();
  const seal = sealer.createSeal(publicKeyOf(key), keyFingerprint(key));
  const [one, two] = [seal('ü'), seal('ü')];
  expect(one).not.toBe(two);
  expect([openText(key, one), openText(key, two)]).toEqual(['ü', 'ü']);
  expect(() => openText(key, 'nothing')).toThrow('cannot decrypt');
  for (const announced of [publicKeyOf(await makeKey()), 'nothing', ''])
    expect(() => sealer.createSeal(announced, keyFingerprint(key))).toThrow('it joined with');
});

it('gives all voters the same key for secrets, and other authorities another one', async () => {
  const caKey = await makeKey();
  const [one, two, other] = [caKey, caKey, await makeKey()].map((key) => new VoterCipher(key));
  const sealed = one?.seal('ü') ?? '';
  expect(sealed).not.toBe(one?.seal('ü'));
  expect(two?.open(sealed)).toBe('ü');
  expect(() => other?.open(sealed)).toThrow('apply it again');
  expect(one?.digest('ü')).toBe(two?.digest('ü'));
  expect(one?.digest('ü')).not.toBe(other?.digest('ü'));
});
