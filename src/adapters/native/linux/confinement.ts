/**
 * Checks whether this machine keeps a developer's container away from the node and from other
 * services' folders (ADR 0038).
 */
import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { release } from 'node:os';
import { promisify } from 'node:util';
import { isNewer } from '../../../core/base/versions.ts';
import type { Runtime } from '../../../ports/runtime.ts';

/** The first versions that know `nosymfollow`. Older ones ignore it. */
const OLDEST = { Linux: '5.10', 'util-linux': '2.36.1' } as const;
const MOUNT = '/bin/mount';

/** The output of `mount --version`, which is read again when the program has been replaced. */
let known: { readonly changedMs: number; readonly output: string } | undefined;

/** Says what to upgrade, or resolves to null. Rejects if the runtime does not respond. */
export async function findConfinementRemedy(runtime: Runtime): Promise<string | null> {
  const own = process.platform === 'linux' ? listOutdated(release(), await readMountVersion()) : [];
  const all = [(await runtime.findUnsafeProgram?.()) ?? [], own].flat();
  return all.length > 0 ? `upgrade ${all.join(', ')}` : null;
}

/** For example, `Linux 5.4.0 to 5.10`. A version that cannot be read is accepted. */
export function listOutdated(kernel: string, mount: string): string[] {
  const found = {
    Linux: /^\d{1,3}\.\d{1,3}(?:\.\d{1,4})?/.exec(kernel)?.[0],
    'util-linux': /util-linux (\d{1,3}\.\d{1,3}(?:\.\d{1,4})?)/.exec(mount)?.[1],
  };
  return (['Linux', 'util-linux'] as const).flatMap((name) => {
    const version = found[name];
    return version && isNewer(OLDEST[name], version) ? `${name} ${version} to ${OLDEST[name]}` : [];
  });
}

async function readMountVersion(): Promise<string> {
  const changedMs = statSync(MOUNT, { throwIfNoEntry: false })?.ctimeMs;
  if (changedMs === undefined) return '';
  if (known?.changedMs === changedMs) return known.output;
  const read = promisify(execFile)(MOUNT, ['--version'], { timeout: 10_000 });
  const { stdout } = await read.catch(() => ({ stdout: '' }));
  if (stdout !== '') known = { changedMs, output: stdout };
  return stdout;
}
