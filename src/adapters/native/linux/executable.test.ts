import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CodedError } from '../../../core/model/errors.ts';
import { findExecutable } from './executable.ts';
import type { ServiceUser } from './service-user.ts';

const user: ServiceUser = { name: 'guest', uid: 4001, gid: 4002, groups: [4003], home: null };
const guest = { user, hostPath: (path: string) => path };
let base: string;

function program(path: string, mode: number): void {
  writeFileSync(join(base, path), '#!/bin/sh\n');
  chmodSync(join(base, path), mode);
}

beforeAll(() => {
  base = mkdtempSync(join(tmpdir(), 'tendril-executable-'));
  chmodSync(base, 0o755);
  for (const folder of ['closed', 'open']) mkdirSync(join(base, folder));
  program('closed/tool', 0o755);
  program('open/tool', 0o755);
  program('open/private', 0o700);
  symlinkSync('../closed/tool', join(base, 'open/link'));
  symlinkSync('loop', join(base, 'open/loop'));
  chmodSync(join(base, 'closed'), 0o700);
});
afterAll(() => rmSync(base, { recursive: true }));

describe('as another user', () => {
  it('finds the first program on the PATH that the user may execute', () => {
    const path = `${base}/closed:${base}/open`;
    expect(findExecutable('tool', path, '/', guest)).toBe(join(base, 'open/tool'));
    expect(findExecutable('tool', path, '/')).toBe(join(base, 'closed/tool'));
  });

  it.each([
    ['closed/tool', 'is not accessible by guest'],
    ['open/link', 'is not accessible by guest'],
    ['open/private', 'not executable by guest'],
  ])('refuses %s: %s', (path, reason) => {
    expect(() => findExecutable(join(base, path), '', '/', guest)).toThrow(reason);
  });
});

describe.each([
  ['tendril', null],
  ['another user', guest],
])('whatever is wrong with a name is a refusal, for %s', (_, by) => {
  it.each([
    ['x'.repeat(256), 'not found'],
    ['/x'.repeat(4000), 'not found'],
    ['sleep\0', 'not found'],
    ['./open/loop', 'not found'],
    ['/etc/passwd/x', 'not found'],
    ['', 'not a file'],
    ['while true; do sleep 1; done', 'write a shell command as'],
  ])('%.20s', (command, reason) => {
    for (const path of ['/usr/bin', `${base}:/no\0where:${'y'.repeat(300)}`]) {
      const looking = () => findExecutable(command, path, base, by);
      expect(looking).toThrow(CodedError);
      if (path === '/usr/bin') expect(looking).toThrow(reason);
    }
  });
});
