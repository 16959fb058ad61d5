import { expect, test } from 'vitest';
import {
  createValueKey,
  decryptValues,
  encryptValue,
  formatPublicKey,
} from './encrypted-values.ts';

const [OLD, NEW] = [createValueKey(Buffer.alloc(32, 1)), createValueKey(Buffer.alloc(32, 2))];
const VALUE = encryptValue(formatPublicKey(OLD), 'shop.team', 'pä$s)');

test('a former key decrypts a file, and parts of a string', () => {
  const decrypt = (text: string) => decryptValues([NEW, OLD], 'shop-db.team', text);
  expect(decrypt(`${VALUE}\n`)).toBe('pä$s)');
  expect(decrypt(`a ${VALUE}:${VALUE}\n`)).toBe('a pä$s):pä$s)\n');
  expect(decrypt('plain\n')).toBe('plain\n');
});

test.each(['shop', 'shop.other', 'shopping.team'])('git/values-have-owners: not for %s', (name) => {
  expect(() => decryptValues([OLD], name, VALUE)).toThrow('another name or namespace');
});

test('a foreign or damaged value is refused instead of being stored', () => {
  expect(() => decryptValues([NEW], 'shop.team', VALUE)).toThrow('another orchestrator');
  for (const text of [VALUE.slice(0, -1), VALUE.replace(')', 'AAAA)'), 'tendril-encrypted()'])
    expect(() => decryptValues([OLD], 'shop.team', text)).toThrow('damaged');
});
