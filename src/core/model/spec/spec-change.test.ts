import { expect, test } from 'vitest';
import { serviceSpecSchema } from './service.ts';
import { changeOf } from './spec-change.ts';

test.each([
  [{ runtime: 'container', image: 'a' }, 'instances'],
  [{ runtime: 'process', command: ['a'] }, 'settings'],
])('a further file with onChange: none changes %j', (program, expected) => {
  const specOf = (text: string, ...paths: string[]) =>
    serviceSpecSchema.parse({
      ...program,
      files: paths.map((path) => ({ path, text, onChange: 'none' })),
    });
  expect(changeOf(specOf('one', 'a', 'b'), specOf('two', 'b', 'a'))).toBe('settings');
  expect(changeOf(specOf('one', 'a'), specOf('one', 'a', 'b'))).toBe(expected);
});
