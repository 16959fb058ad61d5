import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { detectOci, findOciProgram } from './machine-support.ts';

it('skips a runtime that is too old, and notices an upgrade', () => {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-runtimes-'));
  vi.stubEnv('PATH', `${folder}/first:${folder}/second`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });
  const install = (place: string, output: string) => {
    const path = join(folder, place);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, `#!/bin/sh\necho '${output}'`, { mode: 0o755 });
    return path;
  };
  install('first/crun', 'crun version 0.17');
  install('first/runc', 'runc version 1.0.0~rc93');
  expect(findOciProgram()).toBeUndefined();
  expect(detectOci()).toEqual({
    available: false,
    detail: expect.stringContaining('runc 1.1 or newer (found 1.0.0; older versions cannot'),
  });

  const later = install('second/runc', 'runc version 1.1.5');
  expect(findOciProgram()).toBe(later);
  const upgraded = install('first/runc', 'runc version 1.3.3');
  expect(findOciProgram()).toBe(upgraded);
});
