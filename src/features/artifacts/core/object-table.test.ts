import { describe, expect, test } from 'vitest';
import { matchesPattern, objectKeySchema } from '../../../core/model/object.ts';
import type { ClientRequest } from '../../../core/model/requests.ts';
import { TestOrchestrator } from '../../../core/orchestrator/testing/site.ts';
import { ObjectTable } from './object-table.ts';

test.each([
  ['*', 'models/a', true],
  ['models/*', 'models/2026/a', true],
  ['models/*', 'model', false],
  ['*/a', 'models/a', true],
  ['a*b*c', 'a-b-b-c', true],
  ['a*b*c', 'a-c-b', false],
  ['aa*a', 'aa', false],
  ['models', 'models/a', false],
])('the pattern %s and the key %s', (pattern, key, matches) => {
  expect(matchesPattern(pattern, key)).toBe(matches);
});

test.each(['a', 'a/b.c', 'a/.b', '..a'])('%s is a key', (key) => {
  expect(objectKeySchema.safeParse(key).success).toBe(true);
});
test.each(['', '/a', 'a/', 'a//b', '..', 'a/../b', 'a b', 'a*'])('%j is no key', (key) => {
  expect(objectKeySchema.safeParse(key).success).toBe(false);
});

const hashOf = (digit: string) => digit.repeat(64);

function set(key: string, digit: string, ifVersion?: number): ClientRequest {
  return { type: 'setObjects', objects: [{ key, sha256: hashOf(digit), bytes: 1, ifVersion }] };
}

describe('an object', () => {
  test('is set only at the version that the client has seen', () => {
    const site = new TestOrchestrator();
    expect(site.request(set('a', '1', 0))).toMatchObject({ value: { effect: 'created' } });
    expect(site.request(set('a', '2', 0))).toMatchObject({ error: { code: 'conflict' } });
    expect(site.request(set('a', '2', 1))).toMatchObject({ value: { effect: 'changed' } });
    expect(site.request(set('a', '3', 1))).toMatchObject({
      error: { what: 'object a has version 2, not 1' },
    });
    expect(site.request(set('a', '2'))).toMatchObject({ value: { effect: 'unchanged' } });
    expect(site.core.state.part(ObjectTable).get('a')).toMatchObject({
      version: 2,
      sha256: hashOf('2'),
    });
  });

  test('artifacts/unique-object-versions: never gets a version again', () => {
    const site = new TestOrchestrator();
    site.request(set('a', '1'));
    site.request({ type: 'deleteObjects', pattern: 'a' });
    site.request(set('a', '2'));
    expect(site.request(set('a', '3', 1))).toMatchObject({ error: { code: 'conflict' } });
    const restored = new ObjectTable();
    restored.restore(JSON.parse(JSON.stringify(site.core.state.part(ObjectTable))));
    expect(restored.get('a')).toEqual(site.core.state.part(ObjectTable).get('a'));
    restored.set({ key: 'b', sha256: hashOf('1'), bytes: 1 }, 0);
    expect(restored.get('b')?.version).toBe(3);
  });

  test('is set together with others, or none is', () => {
    const site = new TestOrchestrator();
    site.request(set('models/a', '1'));
    const objects = ['models/b', 'models/a'].map((key) => ({
      key,
      sha256: hashOf('2'),
      bytes: 1,
      ifVersion: 0,
    }));
    expect(site.request({ type: 'setObjects', objects })).toMatchObject({ ok: false });
    site.request(set('other', '1'));
    const keysOf = (pattern: string) =>
      site.core.state
        .part(ObjectTable)
        .matching(pattern)
        .map(({ key }) => key);
    expect(keysOf('*')).toEqual(['models/a', 'other']);
    expect(site.request({ type: 'deleteObjects', pattern: 'models/*' })).toMatchObject({
      ok: true,
    });
    expect(keysOf('*')).toEqual(['other']);
    expect(site.request({ type: 'deleteObjects', pattern: 'models/*' })).toMatchObject({
      error: { code: 'not_found' },
    });
  });
});
