/** A minimal Debian in a folder, cached by its list of packages. */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { chmod, mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

const run = promisify(execFile);
const CACHE = '/var/cache/tendril-tests/debian';

/** Creates the folder `root` with a Debian that has only systemd and `packages`. */
export async function installDebian(root: string, packages: readonly string[]): Promise<void> {
  const included = ['systemd', ...packages];
  const cached = join(CACHE, ['bookworm', ...included].join('_'));
  if (!existsSync(cached)) {
    await mkdir(CACHE, { recursive: true });
    const scratch = await mkdtemp(`${cached}.`);
    await run('debootstrap', ['--variant=minbase', `--include=${included}`, 'bookworm', scratch]);
    await run('chroot', [scratch, 'apt-get', 'clean']);
    await chmod(scratch, 0o755);
    // The rename fails if another test was faster.
    await rename(scratch, cached).catch(() => rm(scratch, { recursive: true }));
  }
  await run('cp', ['-aT', cached, root]);
}
