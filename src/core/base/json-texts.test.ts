import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { convertLazily, jsonTexts } from './json-texts.ts';

it('yields the text of JSON.stringify', async () => {
  const values = fc.anything({ withDate: true, withMap: true, withSparseArray: false });
  await fc.assert(
    fc.property(values, (value) => {
      expect([...jsonTexts({ value })].join('')).toBe(JSON.stringify({ value }));
    }),
  );
});

it('yields a long list inside an item of a list in many texts', () => {
  const value = [{ records: [] }, { name: 'a', records: new Array(100).fill(7) }];
  const texts = [...jsonTexts(value)];
  expect(texts.join('')).toBe(JSON.stringify(value));
  expect(texts.length).toBeGreaterThan(100);
});

it('converts an item only when its text is needed', () => {
  const converted: number[] = [];
  const texts = jsonTexts(convertLazily([7, 8], (item) => converted.push(item)));
  expect([texts.next().value, texts.next().value]).toEqual(['[', '1']);
  expect(converted).toEqual([7]);
});
