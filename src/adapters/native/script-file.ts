import { chmodSync, chownSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileFailure } from '../shared/linux/io-errors.ts';
import type { RunAs } from './launcher.ts';

/**
 * Writes a script beside the working folder, where the instance can read it but not change it.
 * Returns its path in the mount namespace of the instance.
 */
export function writeScript(name: string, text: string, runAs: RunAs): string {
  const { user, folders, hostPath } = runAs;
  const script = join(folders.own, name);
  const file = hostPath(script);
  try {
    rmSync(file, { force: true });
    writeFileSync(file, text, { mode: 0o600 });
    // Make the script readable by the instance's group. As its owner, the instance could take a
    // lease on it and block the next start.
    if (user !== null) {
      chownSync(file, process.getuid?.() ?? 0, user.gid);
      chmodSync(file, 0o640);
    }
  } catch (error) {
    throw fileFailure(error, file);
  }
  return script;
}
