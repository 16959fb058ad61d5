import { expect, test } from 'vitest';
import { compareVolumes } from './differences.ts';

test('a volume counts as missing only if the child uses no other under its name', () => {
  const old = { name: 'db/data', id: 'a'.repeat(16), state: 'present' } as const;
  const restored = { ...old, id: 'b'.repeat(16) };
  const missing = [expect.stringContaining('counts as missing')];
  expect(compareVolumes([old], [old])).toEqual([]);
  expect(compareVolumes([old], [restored])).toEqual([expect.stringContaining('was replaced')]);
  expect(compareVolumes([old], [{ ...restored, state: 'found' }])).toEqual(missing);
  expect(compareVolumes([old], [])).toEqual(missing);
});
