/** Gives the sandbox another restic, in the mount namespace of a test that has its own network. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';

/** Needs an overlay, because the sandbox sees /usr without the mounts below it. */
export function replaceRestic(program: Buffer | string): void {
  expect(process.env.TENDRIL_TEST_HAS_OWN_NETWORK).toBeDefined();
  const folder = mkdtempSync(join(tmpdir(), 'tendril-usr-'));
  mkdirSync(join(folder, 'usr/local/bin'), { recursive: true });
  writeFileSync(join(folder, 'usr/local/bin/restic'), program, { mode: 0o755 });
  execFileSync('mount', ['-t', 'overlay', '-o', `lowerdir=${folder}/usr:/usr`, 'overlay', '/usr']);
  onTestFinished(() => {
    execFileSync('umount', ['--lazy', '/usr']);
    rmSync(folder, { recursive: true });
  });
}
