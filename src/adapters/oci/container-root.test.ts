import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ContainerRoot } from './container-root.ts';

it('counts the names that links add to a path, even if they are never reached', () => {
  const folder = mkdtempSync(join(tmpdir(), 'tendril-root-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const at of [0, 1]) symlinkSync(`${at + 1}${'/a'.repeat(300)}`, join(folder, `${at}`));
  const root = new ContainerRoot(folder);
  expect(root.open('/1')).toBeNull();
  expect(() => root.open('/0')).toThrow('too many links or folders');
});
