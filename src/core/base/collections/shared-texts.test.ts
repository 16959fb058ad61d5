import { expect, test } from 'vitest';
import { sha256 } from '../../../drivers/sha256.ts';
import { convertLazily } from '../json-texts.ts';
import { SharedTexts } from './shared-texts.ts';

const LONG = 'key = value\n'.repeat(100);

test('keeps a long text once, wherever it occurs, and restores the value', () => {
  const texts = new SharedTexts(sha256);
  const lazy = convertLazily([LONG], (text) => ({ text }));
  const value = { files: [{ text: LONG, mode: 4 }], data: { a: LONG, b: 'short', c: null }, lazy };
  const stored = JSON.stringify(texts.extract(value));
  expect(stored).not.toContain('key = value');
  expect([...texts.byDigest.values()]).toEqual([LONG]);
  expect(JSON.stringify(texts.insert(JSON.parse(stored)))).toBe(JSON.stringify(value));
});

test('a string that looks like a reference stays what it is', () => {
  const texts = new SharedTexts(sha256);
  const value = [LONG, texts.extract(LONG), '@text:'];
  expect(texts.insert(texts.extract(value))).toEqual(value);
});

test('refuses to restore a value whose text is missing', () => {
  const stored = new SharedTexts(sha256).extract([LONG]);
  expect(() => new SharedTexts(sha256).insert(stored)).toThrow(/digest \w{32} is missing/);
});
