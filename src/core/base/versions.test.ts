import { expect, test } from 'vitest';
import { isNewer, VERSION_PATTERN } from './versions.ts';

test('versions are ordered as Semantic Versioning says', () => {
  const pre = ['2', '10', 'beta', 'beta.2', 'beta.11', 'beta.x', 'rc.1'];
  const ordered = ['0.2.0', '0.9.3', '0.10.0', ...pre.map((name) => `1.0.0-${name}`), '1.0.0'];
  for (const [at, version] of ordered.entries())
    expect(ordered.filter((other) => isNewer(version, other))).toEqual(ordered.slice(0, at));
});

test('a version is no path', () => {
  expect(['..', '1.0.0/..', '1.0.0-/x', ''].filter((text) => VERSION_PATTERN.test(text))).toEqual(
    [],
  );
});
