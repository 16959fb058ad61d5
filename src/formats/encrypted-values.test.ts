import { expect, test } from 'vitest';
import { limits } from '../core/base/limits/limits.ts';
import {
  createValueKey,
  encryptValue,
  formatPublicKey,
  ValueDecrypter,
} from './encrypted-values.ts';

const [OLD, NEW] = [createValueKey(Buffer.alloc(32, 1)), createValueKey(Buffer.alloc(32, 2))];
const VALUE = encryptValue(formatPublicKey(OLD), 'shop.team', 'pä$s)');

test('a former key decrypts a file, and parts of a string', () => {
  const decrypt = (text: string) => new ValueDecrypter([NEW, OLD]).decrypt('shop-db.team', text);
  expect(decrypt(`${VALUE}\n`)).toBe('pä$s)');
  expect(decrypt(`a ${VALUE}:${VALUE}\n`)).toBe('a pä$s):pä$s)\n');
  expect(decrypt('plain\n')).toBe('plain\n');
});

test.each(['shop', 'shop.other', 'shopping.team'])('git/values-have-owners: not for %s', (name) => {
  expect(() => new ValueDecrypter([OLD]).decrypt(name, VALUE)).toThrow('another name or namespace');
});

test('a foreign or damaged value is refused instead of being stored', () => {
  expect(() => new ValueDecrypter([NEW]).decrypt('shop.team', VALUE)).toThrow(
    'another orchestrator',
  );
  for (const text of [VALUE.slice(0, -1), VALUE.replace(')', 'AAAA)'), 'tendril-encrypted()'])
    expect(() => new ValueDecrypter([OLD]).decrypt('shop.team', text)).toThrow('damaged');
});

test('the number of different values is limited until the event loop runs', async () => {
  const decrypter = new ValueDecrypter([OLD]);
  const decryptNew = () => decrypter.decrypt('a', encryptValue(formatPublicKey(OLD), 'a', 'new'));
  expect(decrypter.decrypt('shop.team', VALUE.repeat(1_000))).toBe('pä$s)'.repeat(1_000));
  expect(() => decrypter.decrypt('shop.other', VALUE)).toThrow('another name or namespace');
  for (let count = 1; count < limits.encryptedValues; count += 1)
    await Promise.resolve().then(decryptNew);
  expect(decryptNew).toThrow('encrypted values can be applied at once');
  await new Promise(setImmediate);
  expect(decryptNew()).toBe('new');
});
