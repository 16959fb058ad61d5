/** Rules for the code of the dashboard (ADR 0044). */
import { expect, test } from 'vitest';
import { isForTests, sourceFiles } from './source-files.ts';

const files = sourceFiles().filter((file) => file.path.startsWith('web/') && !isForTests(file));

function where(pattern: RegExp): readonly string[] {
  return files.filter(({ code }) => pattern.test(code)).map(({ path }) => path);
}

test('dashboard/no-html-injection: no text is interpreted as HTML', () => {
  expect(where(/innerHTML|outerHTML|insertAdjacentHTML|document\.write/i)).toEqual([]);
});

test('only the client and the session send requests', () => {
  expect([...where(/\bfetch\(|new (WebSocket|EventSource)\(/)].sort()).toEqual([
    'web/src/api/client.ts',
    'web/src/api/session.ts',
  ]);
});

test('dashboard/server-clock: only the clock reads the time of the browser', () => {
  expect(where(/Date\.now\(|new Date\(\)/)).toEqual(['web/src/state/clock.ts']);
});
