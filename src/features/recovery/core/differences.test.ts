import { expect, test } from 'vitest';
import { dataRecord } from '../../../data/core/testing.ts';
import { compareVolumes } from './differences.ts';

test('a volume counts as missing only if the child uses no other under its name', () => {
  const old = { name: 'db/data', id: 'a'.repeat(16), state: 'present' } as const;
  const records = [dataRecord(old.name, 'a', old)];
  const restored = { ...old, id: 'b'.repeat(16) };
  const missing = [expect.stringContaining('counts as missing')];
  expect(compareVolumes(records, [old])).toEqual([]);
  expect(compareVolumes(records, [restored])).toEqual([expect.stringContaining('was replaced')]);
  expect(compareVolumes(records, [{ ...restored, state: 'found' }])).toEqual(missing);
  expect(compareVolumes(records, [])).toEqual(missing);
});
